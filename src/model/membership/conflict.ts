/**
 * Finds disks that contradict what a peer remembers: an older copy, or a second beginning of the same cluster.
 *
 * @module
 */
import type { NodeId } from "../NodeId.ts"
import * as Starts from "../Starts.ts"
import type { Introduction, Self } from "./introduction.ts"
import { diskOf, isSame, list, markOf, type Membership } from "./record.ts"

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
export const rolledBack = (node: NodeId, witness: NodeId): string =>
  `${node} runs on an older copy of its disk: ${witness} has met it on a later one. It may have forgotten votes and ` +
  `acknowledged writes. Move its directory away, and start ${node} on an empty one with --disk replaced`

/** Explains that a peer has another cluster id. Two nodes cannot tell which of them is in the wrong place. */
export const otherCluster = (peer: NodeId, theirs: string, own: string): string =>
  `${peer} belongs to another cluster of the same name (id ${theirs}, not ${own}). Either node may be the stray, so ` +
  "empty no directory yet: synod status, with the addresses of all members, shows which cluster most of them belong to. " +
  "Then correct the address or the directory of the stray. If it should be a member but has no disk of that cluster, " +
  "move its directory away, and start it on an empty one with --disk replaced"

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
  if (isBehind(membership, told) && !isPeerBehind(membership, peer, told)) return rolledBack(node, peer)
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
  return `${peer} runs in a cluster of ${
    list(told.members)
  } that knows another disk of ${node}. To join it, start ${node} on an empty ` +
    `directory with those "members" and --disk replaced. To make another cluster, give it another name, and an empty directory or one that synod restore makes from this one`
}
