/**
 * The record `meta`: the node that a directory belongs to, and its place in the cluster.
 *
 * @module
 */
import { Schema } from "effect"
import { Membership } from "../../model/Membership.ts"

/** The record itself. */
export interface Meta {
  /** The cluster and the node that the directory belongs to. */
  readonly cluster: string
  readonly node: string
  /** Whether it replaced a lost disk, and the node has not recovered yet. */
  readonly isReplaced: boolean
  /** The cluster's members, and the disks that they run on. Written when the node first starts with them. */
  readonly membership?: Membership
}

export const Meta: Schema.Codec<Meta, unknown> = Schema.Struct({
  cluster: Schema.String,
  node: Schema.String,
  isReplaced: Schema.Boolean,
  membership: Schema.optionalKey(Membership),
})

/** The parts that a sync may change. */
export type Change = Partial<Pick<Meta, "isReplaced" | "membership">>
