/**
 * Judges a peer by its introduction, and learns from one that is admitted.
 *
 * @module
 */
import type { NodeId } from "../NodeId.ts"
import * as Starts from "../Starts.ts"
import { isBehind, isPeerBehind, otherCluster, rolledBack } from "./conflict.ts"
import { awaitsMembers, type Introduction, type Past, type Self } from "./introduction.ts"
import { type Disk, diskOf, isSame, list, manual, type Membership, noteDisk, noteMark, noteRules } from "./record.ts"

/** The result of an introduction. */
export interface Meeting {
  /** The disk records this from now on. */
  readonly membership: Membership
  /** Why the two nodes must not talk. Absent if they may. */
  readonly problem?: string
}

/** Why the peer cannot be a node of this cluster, whatever its disk. */
const stranger = ({ membership, past }: Self, peer: NodeId, told: Introduction | undefined): string | undefined => {
  const { cluster, rules = 0, source } = membership
  if (cluster !== undefined && told?.starts === undefined) {
    return `${peer} runs a version whose clusters have no id, and this cluster has one: upgrade ${peer}`
  }
  if (rules > (told?.rules ?? 0)) {
    return `${peer} runs a version that does not know rules ${rules}, which this cluster follows: upgrade ${peer}`
  }
  if (told === undefined) return undefined
  if (cluster !== undefined && told.cluster !== undefined && cluster.id !== told.cluster.id) {
    return otherCluster(peer, told.cluster.id, cluster.id)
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
const newcomer = (veteran: NodeId, node: NodeId, known: Disk | null): string =>
  known === null
    ? `${node} is new, and ${veteran} has run before without it. If ${node} lost its disk, start it on an empty directory ` +
      `with --disk replaced. If "members" was edited, undo that and follow ${manual}`
    : `${node} is new, and ${veteran} knows another disk of ${node}. If two machines are named ${node}, give one of them ` +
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
  const strange = stranger(self, peer, told)
  if (strange !== undefined) return refuse(strange)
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
  if (isPeerBehind(membership, peer, told)) return refuse(rolledBack(peer, node))
  if (isBehind(membership, told)) return refuse(rolledBack(node, peer))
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
