/**
 * The fields of refusals and of a status that say what a cluster owns. Its `Ownership` fills them in.
 *
 * @module
 */
import { Schema } from "effect"
import { Bucket, Directory, Partition } from "../../model/Partition.ts"

/** Refuses a request that belongs to another partition. It has had no effect here, and no copy of it ever will. */
export const Moved = Schema.Struct({
  service: Schema.String,
  /** `null` for a service without keys, which lives in the first partition. */
  bucket: Schema.NullOr(Bucket),
  /** The first bucket of the partition that refuses. */
  by: Bucket,
  directory: Directory,
})
export type Moved = typeof Moved.Type

/** A split, at the partition that gives buckets away. It can be undone until the cut, which begins the phase "sweeping". */
export const Split = Schema.Struct({
  target: Partition,
  /** The end of the range that moves. */
  to: Schema.Natural,
  phase: Schema.Literals(["copying", "frozen", "sweeping"]),
  /** The share of the rows that this phase has looked at, from 0 to 1. */
  progress: Schema.Finite,
})
export type Split = typeof Split.Type

/** What a partition both stores and reports. */
export const shown = {
  /** Its first bucket. */
  from: Bucket,
  /** Empty until it splits, or has received its buckets. */
  directory: Directory,
  split: Schema.NullOr(Split),
  /** Why the latest split is held up, or was undone. */
  problem: Schema.NullOr(Schema.String),
}

/** A spare cluster waits for a split. A restored one waits until an operator has checked it against the others. */
export const Mode = Schema.Literals(["serving", "spare", "restored", "replaced"])
export type Mode = typeof Mode.Type

/** What a partition says about itself. */
export const Report = Schema.Struct({ ...shown, number: Schema.Natural, mode: Mode })
export type Report = typeof Report.Type
