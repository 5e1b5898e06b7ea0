/**
 * The cluster that a node belongs to, and the peers that it admits. The settings say where to begin; the disks know the
 * truth.
 *
 * @module
 */
import { Clock, Context, Effect, Layer } from "effect"
import * as Membership from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import * as ViewsDisk from "../../protocols/reconfiguration/diskLayer.ts"
import type { Host as ReplicaHost } from "../../replicated/replica/Host.ts"
import type { Status } from "../../replicated/wire/messages.ts"
import { SqliteDisk, type SqliteDiskService } from "../../storage/sqlite/mod.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { InvalidSetting } from "../settings/load.ts"
import { contactOf } from "../settings/Member.ts"
import type * as Protocols from "../protocols.ts"
import type { Settings } from "../settings/settings.ts"
import { Version } from "../version.ts"
import { AddressBook } from "./AddressBook.ts"
import * as Admissions from "./admission.ts"
import { checkDisk } from "./checkDisk.ts"
import * as Founders from "./founders.ts"
import * as Host from "./host.ts"
import { awaitInvitation, latestOf, lookUp, type Reach } from "./lookUp.ts"
import * as MembershipRecord from "./MembershipRecord.ts"
import { Refusals } from "./Refusals.ts"
import { Seat, type SeatService } from "./Seat.ts"

/** The members, and how this node judges others that connect. */
export interface MembersService extends SeatService {
  /** View 1. */
  readonly first: View.View
  readonly host: ReplicaHost
  /**
   * Notes how far the disks of the peers have come, and how many slots this node knows to be decided. Returns the peers
   * with the digests that count.
   */
  readonly hear: (peers: ReadonlyArray<Status>, decided: number) => Effect.Effect<ReadonlyArray<Status>>
  /** The members that ran a version without views when this node last met them. */
  readonly outdated: Effect.Effect<ReadonlyArray<NodeId>>
  /** Why this node has lately refused a peer, or was refused by it; `undefined` if neither happened. */
  readonly refusalOf: (peer: NodeId) => Effect.Effect<string | undefined>
  /** Settings that the node ignores, and nodes that it has refused lately, each with the cure. */
  readonly warnings: Effect.Effect<ReadonlyArray<string>>
}

/** What a node needs to find its members. */
export interface Dependencies {
  readonly protocols: Protocols.Protocols
  readonly reach: Reach
  /** Draws an id that no other disk, start or cluster has. */
  readonly newDiskId: Effect.Effect<string>
  /** The digest of the catalog of the node's services. */
  readonly catalog: number
}

/** The warning of a node that was removed. */
export const removal =
  "this node was removed from the cluster, and no longer votes. Once the command is done, stop it and delete its directory"

const invalid = (problem: string) => new InvalidSetting({ setting: "members", problem })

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
    const view = latestOf(asks ? (yield* lookUp(settings, reach, recorded?.cluster)).view : undefined, kept)
    // The node that invited this one may be down by now, and the others behind.
    const isOutdated = join.length > 0 && kept === undefined && view !== undefined && !View.lists(view, settings.node)
    if (isOutdated) return yield* awaitInvitation(settings, reach, recorded?.cluster)
    if (view !== undefined) return view.number > 1 || members.length === 0 ? view : undefined
    return members.length === 0 || (isLost && join.length > 0)
      ? yield* awaitInvitation(settings, reach, recorded?.cluster)
      : undefined
  },
)

/** Finds the founders, the addresses, and this node among them. */
const resolve = Effect.fnUntraced(
  function* (
    settings: Settings,
    disk: SqliteDiskService,
    stored: ViewsDisk.Stored,
    { newDiskId, protocols, reach }: Dependencies,
  ) {
    const view = yield* findView(settings, disk, stored, reach)
    const { membership, warnings } = view === undefined
      ? yield* Founders.fromSettings(settings, disk, stored, newDiskId, protocols)
      : yield* Founders.fromView(view, disk, stored, newDiskId)
    const contacts = view?.members ?? settings.members.map(contactOf)
    const founders = membership.members.map((node) => View.find(contacts, node) ?? { node, address: "" })
    const first = View.first(founders, stored.protocol ?? view?.protocol ?? settings.protocol)
    const book = new AddressBook(view ?? first, settings.members)
    return { membership, warnings, first, book, self: book.find(settings.node) ?? (yield* invalid(removal)) }
  },
)

const make = Effect.fnUntraced(function* (settings: Settings, dependencies: Dependencies) {
  const [{ node }, { catalog, protocols }] = [settings, dependencies]
  const disk = yield* SqliteDisk
  yield* checkDisk(settings, disk)
  const [clock, version] = [yield* Clock.Clock, yield* Version]
  const read = yield* readerOf(node, disk, dependencies)
  const { book, first, membership, self, warnings } = yield* resolve(settings, disk, yield* read, dependencies)
  for (const warning of warnings) yield* Effect.logWarning(warning)
  const isReplaced = yield* disk.isReplaced
  const unique = yield* dependencies.newDiskId
  const record = yield* MembershipRecord.begin(disk, membership, unique)
  const refusals = new Refusals(() => monotonicMs(clock))
  // A running node enters no view whose protocol it lacks.
  const pastOf = (membership: Membership.Membership) =>
    Effect.map(
      Effect.catchTag(read, "ProtocolMissing", Effect.die),
      ({ ballot }) => Membership.pastOf(membership, ballot.round > 0, isReplaced),
    )
  const catalogs = new Map<NodeId, number>()
  const host = yield* Host.make(settings, record, book, unique, catalogs)
  const noteMarks = Host.markNoter(record)
  const isRemoved = (peer: NodeId) => !View.lists(book.view, peer) && View.find(book.view.vacated, peer) !== undefined
  return {
    first,
    self,
    book,
    identity: host.identity,
    host,
    hear: (peers: ReadonlyArray<Status>, decided: number) =>
      Effect.map(noteMarks(peers, decided), () => Host.withTrustedDigests(record, peers)),
    noteViolation: (problem: string) => record.modify((current) => ({ ...current, violation: { problem, version } })),
    outdated: Effect.sync(() =>
      record.current().others.flatMap(({ node, number }) => number === 0 && View.lists(book.view, node) ? [node] : [])
    ),
    admission: Admissions.make({ own: self, book, record, refusals, pastOf, catalog, catalogs, protocols }),
    conflict: record.failure,
    refusalOf: (peer: NodeId) => Effect.sync(() => refusals.of(peer)),
    warnings: Effect.sync(() =>
      View.lists(book.view, node)
        ? [...book.view.number === 1 ? warnings : [], ...refusals.among((peer) => !isRemoved(peer))]
        : [removal]
    ),
  }
})

/** The members of this node's cluster. */
export class Members extends Context.Service<Members, MembersService>()("@synod/synod/serve/Members") {
  /** Reads them from the disk of the node that these settings describe. */
  static readonly layer = (
    settings: Settings,
    dependencies: Dependencies,
  ): Layer.Layer<Members | Seat, Error, SqliteDisk> =>
    Layer.effectContext(
      Effect.map(make(settings, dependencies), (all) => Context.add(Context.make(Members, all), Seat, all)),
    )
}
