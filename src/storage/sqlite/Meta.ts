/**
 * The record `meta`: the node that a directory belongs to, and its place in the cluster.
 *
 * @module
 */
import { Schema } from "effect"
import { Membership } from "../../model/Membership.ts"

/** The record itself. */
export const Meta = Schema.Struct({
  /** The cluster and the node that the directory belongs to. */
  cluster: Schema.String,
  node: Schema.String,
  /** Whether it replaced a lost disk, and the node has not recovered yet. */
  isReplaced: Schema.Boolean,
  /** The cluster's members, and the disks that they run on. Written when the node first starts with them. */
  membership: Schema.optionalKey(Membership),
})
export type Meta = typeof Meta.Type

/** The parts that a sync may change. */
export type Change = Partial<Pick<Meta, "isReplaced" | "membership">>
