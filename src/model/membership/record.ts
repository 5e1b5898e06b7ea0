/**
 * What a node's disk records about its cluster, and about the disks of the other members.
 *
 * @module
 */
import { Schema } from "effect"
import { Lineage } from "../Identity.ts"
import { NodeId } from "../NodeId.ts"
import * as Starts from "../Starts.ts"
import { View } from "../View.ts"

const disk = { number: Schema.Natural, id: Schema.String }

/**
 * A member's disk. Its `id` is random, and its `number` orders the member's disks. The first disk has number 1. A
 * replacement has the time at which it was made. Number 0 means a disk of format 4, which has no identity.
 */
export const Disk = Schema.Struct(disk)
export type Disk = typeof Disk.Type

/** What a disk held when it was made from a backup: the slots below `end`, with this checksum. */
export const Source = Schema.Struct({ end: Schema.Natural, contents: Schema.String })
export type Source = typeof Source.Type

/** What a node's disk records. */
export const Membership = Schema.Struct({
  /** The members of view 1, in alphabetical order. Empty on a disk that was restored and has not run yet. */
  members: Schema.Array(NodeId),
  disk: Disk,
  /** The id of the cluster, once the node has learned it. */
  cluster: Schema.optionalKey(Lineage),
  /** Set if the protocol bears lies. Such a cluster has no views that would name it. */
  protocol: Schema.optionalKey(Schema.String),
  /** The node's latest starts on this disk. */
  starts: Schema.optionalKey(Starts.Starts),
  /** The disks of the other members that this node has met. One with format 5 or less has no mark. */
  others: Schema.Array(
    Schema.Struct({
      node: NodeId,
      ...disk,
      mark: Schema.optionalKey(Starts.Mark),
      rules: Schema.optionalKey(Schema.Natural),
    }),
  ),
  /** The rules for applying calls that the cluster has adopted. Those of `others` are the latest that each knows. */
  rules: Schema.optionalKey(Schema.Natural),
  /** Whether the disk was made from a backup. */
  isRestored: Schema.Boolean,
  /** The backup from which the cluster was restored. Disks of format 5 do not record it. */
  source: Schema.optionalKey(Source),
  /** Why the node must not run on this disk any more. */
  conflict: Schema.optionalKey(Schema.String),
  /** The invariant that the node has violated on this disk, and the version that it ran. */
  violation: Schema.optionalKey(Schema.Struct({ problem: Schema.String, version: Schema.String })),
  /** The latest view that the node has looked up at others. It says where they are until the node has caught up. */
  lookedUp: Schema.optionalKey(View),
})
export type Membership = typeof Membership.Type

/** Where to read how members are replaced, added and removed. */
export const manual = "docs/members.md"

/** The record on a member's disk before it has met anybody. */
export const make = (members: Iterable<NodeId>, id: string, number: number = 1): Membership => ({
  members: [...members].sort(),
  disk: { number, id },
  others: [],
  isRestored: false,
})

/** The same disk, of a cluster of other members. */
export const among = (membership: Membership, members: Iterable<NodeId>): Membership => ({
  ...membership,
  members: [...members].sort(),
})

/** The record on a disk that was made from a backup. The node takes its members from the settings when it first starts. */
export const restored = (id: string, source?: Source): Membership => ({
  ...make([], id),
  isRestored: true,
  ...source && { source },
})

/** Names, as a reader expects them. */
export const list = (nodes: ReadonlyArray<NodeId>): string => nodes.join(", ")

/** Whether both name the same members, in whatever order. */
export const isSame = (some: ReadonlyArray<NodeId>, others: ReadonlyArray<NodeId>): boolean =>
  list([...some].sort()) === list([...others].sort())

/** The disk on which this node has last met a member. */
export const diskOf = ({ others }: Membership, node: NodeId): Disk | null => {
  const known = others.find((other) => other.node === node)
  return known === undefined ? null : { number: known.number, id: known.id }
}

/** How far that disk had come. */
export const markOf = ({ others }: Membership, node: NodeId): Starts.Mark | undefined =>
  others.find((other) => other.node === node)?.mark

/** Notes which disk a member runs on. */
export const noteDisk = (membership: Membership, node: NodeId, disk: Disk): Membership => {
  const known = diskOf(membership, node)
  if (known?.id === disk.id && known.number === disk.number) return membership
  const others = [...membership.others.filter((other) => other.node !== node), { node, ...disk }]
  return { ...membership, others: others.sort((one, other) => one.node < other.node ? -1 : 1) }
}

/** Notes how far a member's disk has come, if it is the disk that this node knows. */
export const noteMark = (membership: Membership, node: NodeId, diskId: string, mark: Starts.Mark): Membership => {
  const known = membership.others.find((other) => other.node === node && other.id === diskId)
  if (known === undefined || Starts.later(known.mark, mark) === known.mark) return membership
  return { ...membership, others: membership.others.map((other) => other === known ? { ...known, mark } : other) }
}

/**
 * Notes a mark that a member reports between two introductions. It must be of the start that this node has met: only an
 * introduction shows that a later start continues that one, and does not run on an older copy.
 */
export const noteProgress = (membership: Membership, node: NodeId, diskId: string, mark: Starts.Mark): Membership =>
  markOf(membership, node)?.[0] === mark[0] ? noteMark(membership, node, diskId, mark) : membership

/** Whether a member has restarted since this node last met it. Until they meet again, it may run on an older copy. */
export const isUnmet = (membership: Membership, node: NodeId, [start]: Starts.Mark): boolean =>
  (markOf(membership, node)?.[0] ?? start) !== start

/** Notes which rules a member knows. It may have gone back to an older version. */
export const noteRules = (membership: Membership, node: NodeId, rules = 0): Membership =>
  membership.others.some((other) => other.node === node && (other.rules ?? 0) !== rules)
    ? { ...membership, others: membership.others.map((other) => other.node === node ? { ...other, rules } : other) }
    : membership
