/**
 * How a deployed node introduces itself to its peers, and judges them.
 *
 * @module
 */
import { Effect } from "effect"
import * as Location from "../../model/Location.ts"
import * as Membership from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { View } from "../../model/View.ts"
import type { Admission } from "../../network/websocket/mod.ts"
import * as ClusterVersion from "../../replicated/machine/log/ClusterVersion.ts"
import type { StorageError } from "../../storage/Storage.ts"
import { areTwins, defaultName, type Protocols } from "../protocols.ts"
import type { Member } from "../settings/Member.ts"
import type { AddressBook } from "./AddressBook.ts"
import { DiskRetired, type MembershipRecord } from "./MembershipRecord.ts"

/** How long a refusal counts. A refused node connects again every few seconds. */
const refusalMs = 30_000

/** Why this node and a peer do not talk to each other: the latest refusal of each peer. */
export class Refusals {
  private readonly latest = new Map<NodeId, { readonly problem: string; readonly atMs: number }>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  note(peer: NodeId, problem: string): void {
    this.latest.set(peer, { problem, atMs: this.nowMs() })
  }

  /** Notes that the two nodes talk, or need not any more. */
  forget(peer: NodeId): void {
    this.latest.delete(peer)
  }

  of(peer: NodeId): string | undefined {
    const refusal = this.latest.get(peer)
    return refusal !== undefined && this.nowMs() - refusal.atMs < refusalMs ? refusal.problem : undefined
  }

  /** The problems with the peers that count. */
  among(counts: (peer: NodeId) => boolean): ReadonlyArray<string> {
    return [...this.latest.keys()].filter(counts).flatMap((peer) => this.of(peer) ?? [])
  }
}

/** The parts of the node that admission reads and updates. */
export interface Dependencies {
  readonly own: Member
  readonly protocols: Protocols
  readonly book: AddressBook
  readonly record: MembershipRecord
  readonly refusals: Refusals
  /** The digest of this node's catalog of services, and those of its peers. */
  readonly catalog: number
  readonly catalogs: Map<NodeId, number>
  readonly pastOf: (membership: Membership.Membership) => Effect.Effect<Membership.Past, StorageError>
}

/** Why a peer's version or protocol does not fit. Earlier versions do not name their protocol, as they know only one. */
const mismatchOf = (
  protocols: Protocols,
  { number, protocol }: View,
  peer: NodeId,
  told: Membership.Introduction | undefined,
) => {
  if (number > 1) return told === undefined ? `${peer} runs a version whose members are fixed: upgrade it` : undefined
  const theirs = told?.protocol ?? defaultName
  if (theirs === protocol || (told?.view ?? 1) > 1) return undefined
  const setting = areTwins(protocols, theirs, protocol) ? "viewService" : "protocol"
  return `${peer} runs ${theirs}, and this node ${protocol}: give all nodes the same "${setting}"`
}

/** The outcome of an introduction. */
type Verdict =
  | { readonly _tag: "Admitted"; readonly hasLaterDisk: boolean }
  | { readonly _tag: "Refused" | "Retired"; readonly problem: string }

const judge = (
  protocols: Protocols,
  self: Membership.Self,
  view: View,
  peer: NodeId,
  told: Membership.Introduction | undefined,
): readonly [Membership.Membership, Verdict] => {
  const mismatch = mismatchOf(protocols, view, peer, told)
  if (mismatch !== undefined) return [self.membership, { _tag: "Refused", problem: mismatch }]
  const conflict = self.membership.conflict ?? Membership.conflictWith(self, peer, told)
  if (conflict !== undefined) return [{ ...self.membership, conflict }, { _tag: "Retired", problem: conflict }]
  const { membership, problem } = Membership.meet(self, peer, told)
  if (problem !== undefined) return [membership, { _tag: "Refused", problem }]
  const [before, now] = [self.membership, membership].map(({ others }) => others.find(({ node }) => node === peer)?.id)
  return [membership, { _tag: "Admitted", hasLaterDisk: before !== undefined && before !== now }]
}

export const make = (
  { book, catalog, catalogs, own, pastOf, protocols, record, refusals }: Dependencies,
): Admission => {
  const selfOf = (membership: Membership.Membership) =>
    Effect.map(pastOf(membership), (past): Membership.Self => ({ node: own.id, membership, past }))
  // A node whose disk fails must stop now, because it may not touch the disk again for a long time.
  const currentSelf = Effect.suspend(() => selfOf(record.current())).pipe(Effect.tapError(record.fail), Effect.orDie)
  return {
    introduce: (peer) =>
      Effect.map(currentSelf, (self) => ({
        ...Membership.introduce(self, peer),
        protocol: book.view.protocol,
        view: book.view.number,
        rules: ClusterVersion.latest,
        catalog,
        address: Location.format(book.find(own.id) ?? own),
      })),
    meet: Effect.fnUntraced(function* (peer, told) {
      const verdict = yield* Effect.mapError(
        record.update((current) =>
          Effect.map(selfOf(current), (self) => judge(protocols, self, book.view, peer, told))
        ),
        ({ message }) => message,
      )
      if (verdict._tag === "Admitted") {
        refusals.forget(peer)
        if (told?.catalog === undefined) catalogs.delete(peer)
        else catalogs.set(peer, told.catalog)
        book.meet(peer, told?.view ?? 1, told?.address ?? "")
        return verdict.hasLaterDisk
      }
      const { problem } = verdict
      if (verdict._tag === "Retired") yield* record.fail(new DiskRetired({ problem }))
      refusals.note(peer, problem)
      return yield* Effect.fail(problem)
    }),
    rejected: (peer, problem) => refusals.note(peer, problem),
  }
}
