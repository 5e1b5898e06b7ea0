/**
 * What partitions tell clients. What they store is in `src/partitions`.
 *
 * @module
 */
import { Schema } from "effect"
import { maxNodeIdLength } from "../../model/limits.ts"
import { NodeId } from "../../model/NodeId.ts"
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

/** Completes "partition 1 …". */
export const whyIdle: Record<Exclude<Mode, "serving">, string> = {
  spare: "has no actors yet: give it some with synod partitions split",
  restored: "was restored from a backup: run synod partitions resume",
  replaced: "was replaced by a restored cluster: stop its nodes for good, and use the new ones",
}

/** What a partition says about itself. */
export const Report = Schema.Struct({ ...shown, number: Schema.Natural, mode: Mode })
export type Report = typeof Report.Type

/** The name under which a node forwards to a node of another partition, or to any of them if `node` is empty. */
export const forwardingName = (from: number, node: string): NodeId =>
  NodeId.make(`_p${from}.${node}`.slice(0, maxNodeIdLength))

/** The node that a request is forwarded to, for people. */
export const forwardedInWords = (name: string): string => {
  const [, from, node] = /^_p(\d+)\.(.*)/.exec(name) ?? []
  return from === undefined
    ? `node "${name}"`
    : `${node ? `node "${node}"` : "a node"} in the partition of bucket ${from}`
}
