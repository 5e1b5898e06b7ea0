/**
 * Which cluster a node belongs to, as its disk records it, and what two nodes compare when they connect.
 *
 * A cluster is known by its id, and until it has one by the names of its founders: members, machines and addresses may change. A
 * member runs on one disk at a time. The others remember which, and how far it had come. So a disk that was given up, an older copy,
 * or a second machine of the same name cannot take part.
 *
 * @module
 */
import { Context, Schema } from "effect"
import { Lineage } from "./Identity.ts"
import { NodeId } from "./NodeId.ts"
import * as Starts from "./Starts.ts"
import { View } from "./View.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What a node's disk records about its cluster, and about the disks of the other members.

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
  /** Set if the protocol has fixed members. Such a cluster has no views that would name it. */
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
  /** For how long the node's latest run bound itself to a leader, if it had a lease. */
  leaseMs: Schema.optionalKey(Schema.Finite),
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

/** Replaces the members in a disk's record. */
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

// ---------------------------------------------------------------------------------------------------------------------
// What a node tells a peer about itself when they connect.

const pasts = ["run", "new", "replaced", "restored"] as const

const Past = Schema.Literals(pasts)
/**
 * The past of a node on its disk. `"run"`: it has voted. `"new"`: it has never run. `"replaced"`: it lost another disk.
 * `"restored"`: its disk was made from a backup, and it has not met every other member yet.
 */
export type Past = typeof Past.Type

/** Whether the node has met as many others on this disk as there are other founders. */
export const hasMetAll = ({ members, others }: Membership): boolean => others.length >= members.length - 1

/** Whether a restored node still has to meet a member. Until then, other nodes may begin another group from the backup. */
export const awaitsMembers = (membership: Membership): boolean => membership.isRestored && !hasMetAll(membership)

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

// ---------------------------------------------------------------------------------------------------------------------
// Finds disks that contradict what a peer remembers: an older copy, or a second beginning of the same cluster.

/** Whether the peer has seen this node's disk further than it is. */
export const isBehind = ({ disk, starts }: Membership, { yourMark, yours }: Introduction): boolean =>
  yours?.id === disk.id && yourMark !== undefined && starts !== undefined && !Starts.hasReached(starts, yourMark)

/** Whether this node has seen the peer's disk further than it is. Within one start, the introduction may just be slow. */
export const isPeerBehind = (membership: Membership, peer: NodeId, { disk, starts }: Introduction): boolean => {
  const mark = markOf(membership, peer)
  if (mark === undefined || diskOf(membership, peer)?.id !== disk.id) return false
  return starts === undefined || (Starts.latest(starts)[0] !== mark[0] && !Starts.hasReached(starts, mark))
}

/** Explains that a node runs on an older copy of its disk. */
export const rolledBack = (node: NodeId, witness: NodeId, protocol?: string): string =>
  `${node} runs on an older copy of its disk: ${witness} has met it on a later one. It may have forgotten votes and ` +
  "acknowledged writes. " +
  (cureUnder(protocol) ?? `Move its directory away, and start ${node} on an empty one with --disk replaced`)

/** Explains that a peer has another cluster id. Two nodes cannot tell which of them is in the wrong place. */
export const otherCluster = (peer: NodeId, theirs: string, own: string, protocol?: string): string =>
  `${peer} belongs to another cluster of the same name (id ${theirs}, not ${own}). Either node may be the stray, so ` +
  "empty no directory yet: synod status, with the addresses of all members, shows which cluster most of them belong to. " +
  "Then correct the address or the directory of the stray. " +
  (cureUnder(protocol) ??
    "If it should be a member but has no disk of that cluster, " +
      "move its directory away, and start it on an empty one with --disk replaced")

/**
 * Why this node must not run, if a peer shows that. Either its disk went back in time. Or it has started a second cluster of the same
 * name: the peer's cluster has run with this node, on another disk and with other members.
 */
export const conflictWith = (
  { membership, node }: Self,
  peer: NodeId,
  told: Introduction | undefined,
): string | undefined => {
  if (told === undefined) return undefined
  if (isBehind(membership, told) && !isPeerBehind(membership, peer, told)) {
    return rolledBack(node, peer, membership.protocol)
  }
  // A cluster of several nodes is as real as the peer's. The two only refuse each other.
  if (told.past !== "run" || (membership.cluster !== undefined && membership.others.length > 0)) return undefined
  // Several founders wait for each other, so they cannot start the same cluster again. A single one can.
  const foundsAlone = membership.members.length === 1 && membership.disk.number === 1
  if (isSame(told.members, membership.members) && !(foundsAlone && told.yours?.number === 1)) return undefined
  if (!told.members.includes(node) || told.yours === null || told.yours.id === membership.disk.id) return undefined
  if ((told.view ?? 1) > 1) {
    return `${peer} runs in a cluster that knows another disk of ${node}. To join it, start ${node} on an empty directory ` +
      "with --join. To make another cluster, give it another name, and an empty directory or one that synod restore makes from this one"
  }
  const cure = cureUnder(membership.protocol) ??
    `To join it, start ${node} on an empty directory with those "members" and --disk replaced`
  return `${peer} runs in a cluster of ${list(told.members)} that knows another disk of ${node}. ${cure}. ` +
    `To make another cluster, give it another name, and an empty directory or one that synod restore makes from this one`
}

// ---------------------------------------------------------------------------------------------------------------------
// Judges a peer by its introduction, and learns from one that is admitted.

/** The result of an introduction. */
export interface Meeting {
  /** The disk records this from now on. */
  readonly membership: Membership
  /** Why the two nodes must not talk. Absent if they may. */
  readonly problem?: string
}

/** Why the peer cannot be a node of this cluster, whatever its disk. */
const clusterMismatch = (
  { membership, past }: Self,
  peer: NodeId,
  told: Introduction | undefined,
): string | undefined => {
  const { cluster, rules = 0, source } = membership
  if (cluster !== undefined && told?.starts === undefined) {
    return `${peer} runs a version whose clusters have no id, and this cluster has one: upgrade ${peer}`
  }
  if (rules > (told?.rules ?? 0)) {
    return `${peer} runs a version that does not know rules ${rules}, which this cluster follows: upgrade ${peer}`
  }
  if (told === undefined) return undefined
  if (cluster !== undefined && told.cluster !== undefined && cluster.id !== told.cluster.id) {
    return otherCluster(peer, told.cluster.id, cluster.id, membership.protocol)
  }
  const haveData = [past, told.past].every((past) => past === "run" || past === "restored")
  if (source !== undefined && told.source !== undefined && source.contents !== told.source.contents) {
    return `${peer} was restored from another backup than this node (contents ${told.source.contents}, not ` +
      `${source.contents}). Restore all nodes from the same one`
  }
  if (haveData && told.starts !== undefined && (source === undefined) !== (told.source === undefined)) {
    return `only one of this node and ${peer} stems from a backup. Restore all nodes from the same one`
  }
  return undefined
}

/** Explains that a protocol takes no node back without its disk. */
export const irreplaceable: string =
  "a node can run only on its first disk, because it must not forget a vote. If that disk is lost or unusable, " +
  "leave the node off and move the data to a new cluster (docs/many-leaders.md#a-lost-disk)"

/** The cure for a lost disk under such a protocol. `undefined` stands for one with views, where an empty disk helps. */
export const cureUnder = (protocol: string | undefined): string | undefined =>
  protocol && `Under ${protocol}, ${irreplaceable}`

/** That cure, for the parts of a node that do not know its protocol. */
export const CureOfLoss: Context.Reference<string | undefined> = Context.Reference<string | undefined>(
  "@synod/synod/model/CureOfLoss",
  {
    defaultValue: () => undefined,
  },
)

/** Where the members are fixed, so are their disks. */
const diskMismatch = ({ membership, node }: Self, peer: NodeId, { disk, yours }: Introduction): string | undefined => {
  const { protocol } = membership
  if (protocol === undefined) return undefined
  const explain = (witness: NodeId, lost: NodeId) =>
    `${witness} knows another disk of ${lost}: under ${protocol}, ${irreplaceable}`
  if (yours !== null && yours.id !== membership.disk.id) return explain(peer, node)
  return (diskOf(membership, peer) ?? disk).id === disk.id ? undefined : explain(node, peer)
}

/** Takes from a peer that was admitted what this node does not know yet. */
const learn = (known: Membership, peer: NodeId, { cluster, disk, rules, source, starts }: Introduction): Membership => {
  const membership = noteRules(known, peer, rules)
  const noted = starts === undefined ? membership : noteMark(membership, peer, disk.id, Starts.latest(starts))
  const identified = noted.cluster === undefined && cluster !== undefined ? { ...noted, cluster } : noted
  return identified.source === undefined && source !== undefined ? { ...identified, source } : identified
}

/** Whether `disk` may take the place of a known one: it is the same, or a later one. */
const succeeds = (disk: Disk, known: Disk | null): boolean =>
  known === null || disk.id === known.id || disk.number > known.number

/**
 * A disk takes the next number if the peer knows another one of this node. Two cases allow that: the operator says that the
 * disk was lost, or neither side has run yet. Once a member has accepted the disk, its number stays: otherwise two machines of
 * one name could outbid each other. Nodes with disk format 4 accept any disk, so they do not count.
 */
const renumbered = ({ membership, past }: Self, { past: theirs, yours }: Introduction): Membership => {
  const isAccepted = membership.others.some(({ number }) => number > 0)
  const mayTakeNext = !isAccepted && (past === "replaced" || (past === "new" && theirs === "new"))
  return yours === null || !mayTakeNext || succeeds(membership.disk, yours)
    ? membership
    : { ...membership, disk: { ...membership.disk, number: yours.number + 1 } }
}

/** Whether a disk lacks votes of its node that the other side may count on. */
const isNewcomer = (past: Past, known: Disk | null, theirs: Past, disk: Disk): boolean =>
  known?.id !== disk.id && (past === "run" || past === "restored") &&
  (theirs === "new" || (theirs === "restored" && past === "run"))

/** Why such a node cannot join a member that has run, and what to do instead. */
const newcomer = (member: NodeId, node: NodeId, known: Disk | null): string =>
  known === null
    ? `${node} is new, and ${member} has run before without it. If ${node} lost its disk, start it on an empty directory ` +
      `with --disk replaced. If "members" was edited, undo that and follow ${manual}`
    : `${node} is new, and ${member} knows another disk of ${node}. If two machines are named ${node}, give one of them ` +
      `another name. If ${node} lost its disk, start it on an empty directory with --disk replaced`

/**
 * Judges a peer by its introduction, which is `undefined` if the peer has disk format 4. Both sides judge, and they talk only if both
 * agree.
 */
export const meet = (self: Self, peer: NodeId, told: Introduction | undefined): Meeting => {
  const { membership, node, past } = self
  const { members } = membership
  const known = diskOf(membership, peer)
  const refuse = (problem: string): Meeting => ({ membership, problem })
  const mismatch = clusterMismatch(self, peer, told) ?? (told && diskMismatch(self, peer, told))
  if (mismatch !== undefined) return refuse(mismatch)
  if (told === undefined) {
    return (known === null || known.number === 0) && members.includes(peer)
      ? { membership: noteDisk(membership, peer, { number: 0, id: "" }) }
      : refuse(`${peer} runs an older version, and not on the disk that it had before: start it with this version`)
  }
  if (!isSame(told.members, members)) {
    return refuse(
      `${peer} belongs to a cluster of ${list(told.members)}, and this node to one of ${list(members)}. ` +
        `Give all nodes the same "members"; to change those of a cluster, follow ${manual}`,
    )
  }
  if (isPeerBehind(membership, peer, told) && isBehind(membership, told)) {
    return refuse(
      `${peer} and this node have each run on without the other, from copies of their disks. Keep the two clusters ` +
        "apart. To make a cluster from a copy, use synod restore",
    )
  }
  if (isPeerBehind(membership, peer, told)) return refuse(rolledBack(peer, node, membership.protocol))
  if (isBehind(membership, told)) return refuse(rolledBack(node, peer, membership.protocol))
  if (isNewcomer(past, known, told.past, told.disk)) return refuse(newcomer(node, peer, known))
  if (isNewcomer(told.past, told.yours, past, membership.disk)) return refuse(newcomer(peer, node, told.yours))
  const numbered = renumbered(self, told)
  const isTied = told.yours?.number === numbered.disk.number && told.yours.id !== numbered.disk.id
  if (isTied && past === "new" && told.past === "new") {
    return refuse(
      `${peer} knows another disk of ${node}, and neither has voted yet. If two machines are named ${node}, stop one of them. ` +
        "Otherwise a disk was lost. If the cluster has never served, start all nodes on empty directories with --disk new",
    )
  }
  if (!succeeds(numbered.disk, told.yours)) {
    return refuse(
      `${peer} knows a later disk of ${node}: this one was replaced, or two machines are named ${node}. Stop one of them. If there ` +
        `is no other, start ${node} on an empty directory with --disk replaced`,
    )
  }
  if (!succeeds(told.disk, known)) {
    return refuse(
      told.past === "run" || told.past === "restored"
        ? `${peer} runs on a disk that was replaced, or two machines are named ${peer}. Stop one of them`
        : `${peer} has a new disk, and is asked to connect again. If this lasts, see the log of ${peer}`,
    )
  }
  const noted = learn(noteDisk(numbered, peer, told.disk), peer, told)
  if (awaitsMembers(noted)) {
    const missing = members.filter((member) => member !== node && diskOf(noted, member) === null)
    return {
      membership: noted,
      problem: `${node} was restored from a backup and has not met ${list(missing)}: start all members`,
    }
  }
  return told.past === "restored"
    ? { membership: noted, problem: `${peer} was restored from a backup and has not met all members: start them all` }
    : { membership: noted }
}
