/**
 * What a node tells a peer about itself when they connect.
 *
 * @module
 */
import { Schema } from "effect"
import { Lineage } from "../Identity.ts"
import { NodeId } from "../NodeId.ts"
import * as Starts from "../Starts.ts"
import { Disk, diskOf, markOf, type Membership, Source } from "./record.ts"

const pasts = ["run", "new", "replaced", "restored"] as const

const Past = Schema.Literals(pasts)
/**
 * The past of a node on its disk. `"run"`: it has voted. `"new"`: it has never run. `"replaced"`: it lost another disk.
 * `"restored"`: its disk was made from a backup, and it has not met every other member yet.
 */
export type Past = typeof Past.Type

/** Whether a restored node still has to meet a member. Until then, other nodes may begin another group from the backup. */
export const awaitsMembers = ({ isRestored, members, others }: Membership): boolean =>
  isRestored && others.length < members.length - 1

/** The node's past, given whether it has promised a ballot on this disk, and whether the disk replaces a lost one. */
export const pastOf = (membership: Membership, hasPromised: boolean, isReplaced: boolean): Past => {
  if (hasPromised) return awaitsMembers(membership) ? "restored" : "run"
  return isReplaced ? "replaced" : "new"
}

/** A node introduces itself to a peer. */
export const Introduction = Schema.Struct({
  members: Schema.Array(NodeId),
  disk: Disk,
  past: Past,
  /** The peer's disk, as far as this node knows. */
  yours: Schema.NullOr(Disk),
  /** The protocol of the log. Absent in earlier versions, which know only Multi-Paxos. */
  protocol: Schema.optionalKey(Schema.String),
  /** The latest view that the node knows, and its own address. Absent in earlier versions, which know only view 1. */
  view: Schema.optionalKey(Schema.Natural),
  address: Schema.optionalKey(Schema.String),
  /** As its disk records them. Absent up to disk format 5. */
  cluster: Schema.optionalKey(Lineage),
  source: Schema.optionalKey(Source),
  starts: Schema.optionalKey(Starts.Starts),
  /** How far the peer's disk had come, as far as this node knows. */
  yourMark: Schema.optionalKey(Starts.Mark),
  /** The latest rules for applying calls that the node knows. Absent up to rules 1. */
  rules: Schema.optionalKey(Schema.Natural),
  /** A digest of the versions of its services. Absent up to disk format 5. */
  catalog: Schema.optionalKey(Schema.Int),
})
export type Introduction = typeof Introduction.Type

/** The node that meets others. */
export interface Self {
  readonly node: NodeId
  readonly membership: Membership
  readonly past: Past
}

/** Introduces this node to a peer. */
export const introduce = ({ membership, past }: Self, peer: NodeId): Introduction => {
  const { cluster, disk, members, source, starts } = membership
  const yourMark = markOf(membership, peer)
  return {
    members,
    disk,
    past,
    yours: diskOf(membership, peer),
    ...cluster && { cluster },
    ...source && { source },
    ...starts && { starts },
    ...yourMark && { yourMark },
  }
}
