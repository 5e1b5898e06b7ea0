/**
 * Connects a node's replica to the record of its cluster.
 *
 * @module
 */
import { Effect, FiberSet, type Scope } from "effect"
import type { Lineage } from "../../model/Identity.ts"
import * as Membership from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as Starts from "../../model/Starts.ts"
import * as View from "../../model/View.ts"
import * as Rules from "../../replicated/machine/Rules.ts"
import type { Host } from "../../replicated/replica/Host.ts"
import type { Status } from "../../replicated/wire/messages.ts"
import type { Settings } from "../settings/settings.ts"
import type { AddressBook } from "./AddressBook.ts"
import type { MembershipRecord } from "./MembershipRecord.ts"

/** Makes the host. It proposes `newId` if the cluster has no id. */
export const make: (
  settings: Settings,
  record: MembershipRecord,
  book: AddressBook,
  newId: string,
  catalogs: Host["catalogs"],
) => Effect.Effect<Host, never, Scope.Scope> = Effect.fnUntraced(
  function* ({ cluster: name, node: self, quota }, { current, modify }, book, newId, catalogs) {
    const fork = yield* FiberSet.makeRuntime()
    /** It holds from the moment of the decision, while the disk still syncs it. */
    let decided: Lineage | undefined
    // An older version would drop the id from its snapshots.
    const areAllUpgraded = () =>
      book.view.members.every(({ node }) =>
        node === self || current().others.some((other) => other.node === node && other.mark !== undefined)
      )
    const rulesOf = (node: NodeId) =>
      node === self ? Rules.latest : current().others.find((other) => other.node === node)?.rules ?? Rules.assumed
    return {
      quota,
      catalogs,
      identity: () => ({ name, ...current().cluster ?? decided ?? { id: null, ancestors: [] } }),
      source: () => current().source?.contents ?? null,
      proposedId: () => current().cluster?.id ?? (areAllUpgraded() ? newId : undefined),
      identified: (cluster) => {
        decided = cluster
        fork(modify((membership) => membership.cluster === undefined ? { ...membership, cluster } : membership))
      },
      commonRules: () => Math.max(Rules.assumed, Math.min(...View.namesOf(View.nodesOf(book.view)).map(rulesOf))),
      adopted: (rules) => {
        fork(
          modify((membership) => rules > (membership.rules ?? Rules.assumed) ? { ...membership, rules } : membership),
        )
      },
      disk: () => {
        const { disk, starts } = current()
        return starts && { id: disk.id, mark: Starts.latest(starts) }
      },
      retire: (conflict) => modify((membership) => ({ ...membership, conflict })),
    }
  },
)

/**
 * Makes a function that notes how far the disks of the peers have come. It also moves this disk to its next generation
 * if the node has decided more slots since the last call. So a cluster at rest writes nothing.
 */
export const markNoter = (
  { modify }: MembershipRecord,
): (peers: ReadonlyArray<Status>, decided: number) => Effect.Effect<void> => {
  let marked: number | undefined
  return (peers, decided) =>
    modify((membership) => {
      const { starts } = membership
      const hasWritten = starts !== undefined && peers.length > 0 && decided !== marked
      if (hasWritten) marked = decided
      return peers.reduce(
        (noted, { disk, node }) =>
          disk === undefined ? noted : Membership.noteProgress(noted, node, disk.id, disk.mark),
        hasWritten ? { ...membership, starts: Starts.advance(starts) } : membership,
      )
    })
}

/** Drops the digests of peers that may run on older copies of their disks. Two of those must not outvote this node. */
export const withTrustedDigests = (
  { current }: MembershipRecord,
  peers: ReadonlyArray<Status>,
): ReadonlyArray<Status> =>
  peers.map((peer) => {
    const { digests: _, ...rest } = peer
    return peer.disk !== undefined && Membership.isUnmet(current(), peer.node, peer.disk.mark) ? rest : peer
  })
