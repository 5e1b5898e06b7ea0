/**
 * The cluster that a node belongs to, and the peers that it admits. The settings say where to begin; the disks know the
 * truth.
 *
 * @module
 */
import { Clock, Context, Deferred, Effect, Layer, Semaphore } from "effect"
import * as Location from "../../model/Location.ts"
import * as Membership from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import type { Admission } from "../../network/websocket/mod.ts"
import * as ViewsDisk from "../../protocols/reconfiguration/diskLayer.ts"
import { SqliteDisk, type SqliteDiskService } from "../../storage/sqlite/mod.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { InvalidSetting } from "../settings/load.ts"
import { contactOf, type Member } from "../settings/Member.ts"
import * as Protocols from "../protocols.ts"
import type { Settings } from "../settings/settings.ts"
import { AddressBook } from "./AddressBook.ts"
import * as Founders from "./founders.ts"
import { awaitInvitation, latestOf, lookUp, type Reach } from "./lookUp.ts"

/** The members, and how this node judges others that connect. */
export interface MembersService {
  /** View 1. */
  readonly first: View.View
  /** Where this node runs. */
  readonly self: Member
  readonly book: AddressBook
  /** The members that ran a version without views when this node last met them. */
  readonly outdated: Effect.Effect<ReadonlyArray<NodeId>>
  readonly admission: Admission
  /** Fails when a member shows that this node has started a second cluster of the same name. */
  readonly conflict: Effect.Effect<never, InvalidSetting>
  /** Settings that the node ignores, and nodes that it has refused lately, each with the cure. */
  readonly warnings: Effect.Effect<ReadonlyArray<string>>
}

/** What a node needs to find its members. */
export interface Dependencies {
  readonly protocols: Protocols.Protocols
  readonly reach: Reach
  /** Draws an id that no other disk has. */
  readonly newDiskId: Effect.Effect<string>
}

const MembersBase: Context.ServiceClass<Members, "@synod/synod/serve/Members", MembersService> = Context.Service<
  Members,
  MembersService
>()("@synod/synod/serve/Members")

/** How long a refusal stays among the warnings. A refused node connects again every few seconds. */
const refusalMs = 30_000

/** The warning of a node that was removed. */
export const removal =
  "this node was removed from the cluster, and no longer votes. Once the command is done, stop it and delete its directory"

const invalid = (problem: string) => new InvalidSetting({ setting: "members", problem })

/** Why a peer's version or protocol does not fit. Earlier versions do not name their protocol, as they know only one. */
const misfit = ({ number, protocol }: View.View, peer: NodeId, told: Membership.Introduction | undefined) => {
  if (number > 1) return told === undefined ? `${peer} runs a version whose members are fixed: upgrade it` : undefined
  const theirs = told?.protocol ?? Protocols.defaultName
  if (theirs === protocol || (told?.view ?? 1) > 1) return undefined
  return `${peer} runs ${theirs}, and this node ${protocol}: give all nodes the same "protocol"`
}

/** Makes an effect that reads the view and the votes on a disk, without its logs. */
const readerOf = (node: NodeId, disk: SqliteDiskService, { protocols }: Dependencies) =>
  Effect.map(ViewsDisk.make(protocols, node), ({ keys, read }) =>
    Effect.gen(function* () {
      const cells = yield* Effect.forEach(keys, (key) => Effect.map(disk.cell(key), (cell) => [key, cell] as const))
      return yield* read({ cells: new Map(cells.filter(([, cell]) => cell !== undefined)), logs: new Map() })
    }))

/** The latest view that the node can learn of; `undefined` if the settings have to describe view 1. */
const findView = Effect.fnUntraced(
  function* (settings: Settings, disk: SqliteDiskService, stored: ViewsDisk.Stored, reach: Reach) {
    const { join, members } = settings
    const recorded = yield* disk.membership
    const kept = latestOf(stored.state.current ?? undefined, recorded?.lookedUp)
    const isLost = stored.ballot.round === 0 && (yield* disk.isReplaced)
    const isEdited = recorded !== undefined && !Membership.isSame(recorded.members, members.map(({ id }) => id))
    const asks = join.length > 0 || (kept === undefined && (isLost || isEdited))
    const view = latestOf(asks ? (yield* lookUp(settings, reach)).view : undefined, kept)
    if (view !== undefined) return view.number > 1 || members.length === 0 ? view : undefined
    return members.length === 0 || (isLost && join.length > 0) ? yield* awaitInvitation(settings, reach) : undefined
  },
)

/** Finds the founders, the addresses, and this node among them. */
const resolve = Effect.fnUntraced(
  function* (
    settings: Settings,
    disk: SqliteDiskService,
    stored: ViewsDisk.Stored,
    { newDiskId, reach }: Dependencies,
  ) {
    const conflict = (yield* disk.membership)?.conflict
    if (conflict !== undefined) return yield* invalid(conflict)
    const view = yield* findView(settings, disk, stored, reach)
    const { membership, warnings } = view === undefined
      ? yield* Founders.fromSettings(settings, disk, stored, newDiskId)
      : yield* Founders.fromView(view, disk, stored, newDiskId)
    const contacts = view?.members ?? settings.members.map(contactOf)
    const founders = membership.members.map((node) => View.find(contacts, node) ?? { node, address: "" })
    const first = View.first(founders, stored.protocol ?? view?.protocol ?? settings.protocol)
    const book = new AddressBook(view ?? first, settings.members)
    return { membership, warnings, first, book, self: book.find(settings.node) ?? (yield* invalid(removal)) }
  },
)

const make = Effect.fnUntraced(function* (settings: Settings, dependencies: Dependencies) {
  const { node } = settings
  const disk = yield* SqliteDisk
  const clock = yield* Clock.Clock
  const read = yield* readerOf(node, disk, dependencies)
  const { book, first, membership, self: own, warnings } = yield* resolve(settings, disk, yield* read, dependencies)
  for (const warning of warnings) yield* Effect.logWarning(warning)
  const isReplaced = yield* disk.isReplaced
  const one = yield* Semaphore.make(1)
  const refusals = new Map<NodeId, { readonly problem: string; readonly atMs: number }>()
  const conflict = yield* Deferred.make<never, InvalidSetting>()
  let current = membership
  const self = Effect.map(
    read,
    ({ ballot }): Membership.Self => ({
      node,
      membership: current,
      past: Membership.pastOf(current, ballot.round > 0, isReplaced),
    }),
  )
  const refuse = (peer: NodeId, problem: string) =>
    Effect.suspend(() => {
      refusals.set(peer, { problem, atMs: monotonicMs(clock) })
      return Effect.fail(problem)
    })
  const admission: Admission = {
    // A node whose disk fails stops by itself.
    introduce: (peer) =>
      Effect.orDie(
        Effect.map(
          self,
          (self) => ({
            ...Membership.introduce(self, peer),
            protocol: book.view.protocol,
            view: book.view.number,
            address: Location.format(book.find(node) ?? own),
          }),
        ),
      ),
    meet: (peer, told) =>
      one.withPermit(Effect.gen(function* () {
        const stranger = misfit(book.view, peer, told)
        if (stranger !== undefined) return yield* refuse(peer, stranger)
        const conflictWithPeer = Membership.conflictWith(yield* self, peer, told)
        if (conflictWithPeer !== undefined) {
          yield* disk.keepMembership({ ...current, conflict: conflictWithPeer })
          yield* Deferred.fail(conflict, invalid(conflictWithPeer))
          return yield* Effect.fail(conflictWithPeer)
        }
        const { membership, problem } = Membership.meet(yield* self, peer, told)
        const diskOfPeer = () => current.others.find((other) => other.node === peer)?.id
        const before = diskOfPeer()
        if (membership !== current) {
          yield* disk.keepMembership(membership)
          current = membership
        }
        if (problem !== undefined) return yield* refuse(peer, problem)
        refusals.delete(peer)
        book.meet(peer, told?.view ?? 1, told?.address ?? "")
        return before !== undefined && before !== diskOfPeer()
      })).pipe(Effect.mapError((error) => typeof error === "string" ? error : error.message)),
  }
  return {
    first,
    self: own,
    book,
    outdated: Effect.sync(() =>
      current.others.flatMap(({ node, number }) => number === 0 && View.lists(book.view, node) ? [node] : [])
    ),
    admission,
    conflict: Deferred.await(conflict),
    warnings: Effect.sync(() => {
      const sinceMs = monotonicMs(clock) - refusalMs
      if (!View.lists(book.view, node)) return [removal]
      return [
        ...book.view.number === 1 ? warnings : [],
        ...[...refusals.values()].flatMap(({ atMs, problem }) => atMs > sinceMs ? [problem] : []),
      ]
    }),
  }
})

/** The members of this node's cluster. */
export class Members extends MembersBase {
  /** Reads them from the disk of the node that these settings describe. */
  static readonly layer = (settings: Settings, dependencies: Dependencies): Layer.Layer<Members, Error, SqliteDisk> =>
    Layer.effect(Members, make(settings, dependencies))
}
