/**
 * The cluster that a node belongs to, and the peers that it admits. The settings say where to begin; the disks know the
 * truth.
 *
 * @module
 */
import { Clock, Context, Duration, Effect, FiberSet, Layer, Option, type Scope, Struct } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Identity, Lineage } from "../../model/Identity.ts"
import * as Membership from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import * as Starts from "../../model/Starts.ts"
import * as View from "../../model/View.ts"
import type { Admission } from "../../network/websocket/mod.ts"
import * as ViewsDisk from "../../protocols/reconfiguration/diskLayer.ts"
import type { Stored } from "../../protocols/reconfiguration/diskLayer.ts"
import * as ClusterVersion from "../../replicated/machine/log/ClusterVersion.ts"
import type { Host } from "../../replicated/replica/peers/cluster.ts"
import type { Status } from "../../replicated/wire/messages.ts"
import { SqliteDisk, type SqliteDiskService } from "../../storage/sqlite/mod.ts"
import { type Protocols, settingsFor } from "../protocols.ts"
import { InvalidSetting, selfOf } from "../settings/load.ts"
import { contactOf, type Member } from "../settings/Member.ts"
import type { Settings } from "../settings/settings.ts"
import { buildOf } from "../build.ts"
import { Version } from "../version.ts"
import { AddressBook } from "./AddressBook.ts"
import * as Admissions from "./admission.ts"
import * as Fixed from "./fixed.ts"
import { awaitInvitation, invites, latestOf, lookUp, type Reach } from "./lookUp.ts"
import * as MembershipRecord from "./MembershipRecord.ts"

/** A node's place in its cluster, as far as its ports need to know it. Its members may be fixed. */
export interface NodeIdentityService {
  /** Where this node runs. */
  readonly self: Member
  readonly book: AddressBook
  readonly identity: () => Identity
  readonly admission: Admission
  /** Fails when a member shows that this node must not run on its disk, or when the disk fails. */
  readonly conflict: MembershipRecord.MembershipRecord["failure"]
  /** Records that the node has violated an invariant, so that it does not start on this disk again. */
  readonly noteViolation: (problem: string) => Effect.Effect<void>
  /** Tells the peers that the node has begun to stop. */
  readonly noteStop?: () => void
}

/** The place of this node. */
export class NodeIdentity extends Context.Service<NodeIdentity, NodeIdentityService>()("@synod/synod/serve/Seat") {}

// ---------------------------------------------------------------------------------------------------------------------
// Connects a node's replica to the record of its cluster.

/** Makes the host. It proposes `newId` if the cluster has no id. */
const makeHost: (
  settings: Settings,
  record: MembershipRecord.MembershipRecord,
  book: AddressBook,
  newId: string,
  catalogs: Host["catalogs"],
) => Effect.Effect<Host, never, Scope.Scope> = Effect.fnUntraced(
  function* ({ cluster: name, migrationsAwait, node: self, quota }, { current, modify }, book, newId, catalogs) {
    const fork = yield* FiberSet.makeRuntime()
    /** A lineage holds from the moment of the decision, while the disk still syncs it. */
    let decided: Lineage | undefined
    // An older version would drop the id from its snapshots.
    const areAllUpgraded = () =>
      book.view.members.every(({ node }) =>
        node === self || current().others.some((other) => other.node === node && other.mark !== undefined)
      )
    const rulesOf = (node: NodeId) =>
      node === self
        ? ClusterVersion.latest
        : current().others.find((other) => other.node === node)?.rules ?? ClusterVersion.assumed
    return {
      quota,
      migratesEarly: migrationsAwait === "all-but-one",
      catalogs,
      identity: () => ({ name, ...current().cluster ?? decided ?? { id: null, ancestors: [] } }),
      source: () => current().source?.contents ?? null,
      proposedId: () => current().cluster?.id ?? (areAllUpgraded() ? newId : undefined),
      identified: (cluster) => {
        decided = cluster
        fork(modify((membership) => membership.cluster === undefined ? { ...membership, cluster } : membership))
      },
      commonRules: () =>
        Math.max(ClusterVersion.assumed, Math.min(...View.namesOf(View.nodesOf(book.view)).map(rulesOf))),
      adopted: (rules) => {
        fork(modify((known) => rules > (known.rules ?? ClusterVersion.assumed) ? { ...known, rules } : known))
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
const peerNoter = ({ current, modify }: MembershipRecord.MembershipRecord): MembersService["notePeers"] => {
  let marked: number | undefined
  /** Drops the digests of peers that may run on older copies of their disks. Two of those must not outvote this node. */
  const trusted = (peer: Status): Status =>
    peer.disk !== undefined && Membership.isUnmet(current(), peer.node, peer.disk.mark)
      ? Struct.omit(peer, ["digests"])
      : peer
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
    }).pipe(Effect.map(() => peers.map(trusted)))
}

// ---------------------------------------------------------------------------------------------------------------------
// The founders of a node's cluster. Once the node has run with them, its disk decides who they are, not the settings.

/** Only a new view changes the protocol. */
const checkProtocol = (
  { directory, protocol }: Settings,
  { ballot, protocol: found = protocol }: Stored,
  known: Protocols,
) =>
  found === protocol ? Effect.void : new InvalidSetting({
    setting: "protocol",
    problem:
      `the disk in "${directory}" belongs to a cluster that runs ${found}, and this node was to run ${protocol}: ` +
      `start it ${settingsFor(known, found, protocol)}. ` +
      `To change the protocol, run "synod protocol ${protocol}" while the cluster serves` +
      (ballot.round > 0
        ? ""
        : ". This node has never voted: if its first start was wrong and the cluster has not begun, " +
          "delete that directory, and start it with --disk new"),
  })

const invalidMembers = (problem: string) => new InvalidSetting({ setting: "members", problem })

const howTo = `to change the members of a cluster, follow ${Membership.manual}`

/** Checks the members that a disk is bound to against those of the settings, which have their addresses. */
const checkBound = (bound: ReadonlyArray<NodeId>, named: ReadonlyArray<NodeId>) => {
  const lacking = bound.filter((member) => !named.includes(member))
  const unknown = named.filter((member) => !bound.includes(member))
  const parts = [
    `this node belongs to a cluster of ${Membership.list(bound)}`,
    ...unknown.length > 0 ? [`"members" also names ${Membership.list(unknown)}, which it ignores`] : [],
    ...lacking.length > 0 ? [`"members" does not say where ${Membership.list(lacking)} is`] : [],
    howTo,
  ]
  const problem = parts.join("; ")
  if (bound.length - lacking.length < majority(bound.length).phase1) return Effect.fail(invalidMembers(problem))
  return Effect.succeed(parts.length > 2 ? [problem] : [])
}

/** The disk of a version that recorded no members, and knew only Multi-Paxos. Its node knows one of them: the leader that it followed last. */
const checkLeader = (leader: NodeId, named: ReadonlyArray<NodeId>) =>
  named.includes(leader)
    ? Effect.void
    : invalidMembers(`${leader} has led this node's cluster, but is not among ${Membership.list(named)}; ${howTo}`)

/** Members that this node has met may have begun a cluster with it, even if it has not heard of that. */
const checkMet = ({ others }: Membership.Membership, named: ReadonlyArray<NodeId>) => {
  const lacking = others.flatMap(({ node }) => named.includes(node) ? [] : [node])
  return lacking.length === 0 ? Effect.void : invalidMembers(
    `this node has met ${
      Membership.list(lacking)
    } as a member of its cluster, so that name must stay. If the cluster has never ` +
      `served clients, empty the directories of all nodes and start them with --disk new; otherwise ${howTo}`,
  )
}

/** The record for a disk that has none yet. */
const fresh = Effect.fnUntraced(function* (founders: ReadonlyArray<NodeId>, { newDiskId }: Dependencies) {
  const number = (yield* (yield* SqliteDisk).isReplaced) ? yield* Clock.currentTimeMillis : undefined
  return Membership.make(founders, yield* newDiskId, number)
})

/** Takes the founders from a view, and records them. */
const fromView = Effect.fnUntraced(function* (view: View.View, { ballot }: Stored, dependencies: Dependencies) {
  const disk = yield* SqliteDisk
  const recorded = (yield* disk.membership) ?? (yield* fresh(view.founders, dependencies))
  if (ballot.round > 0 && !Membership.isSame(recorded.members, view.founders)) {
    const problem =
      "this node's disk belongs to another cluster than the nodes that it asked. To join them, start it on an empty directory"
    return yield* new InvalidSetting({ setting: "directory", problem })
  }
  const membership: Membership.Membership = { ...Membership.among(recorded, view.founders), lookedUp: view }
  yield* disk.keepMembership(membership)
  return { membership, warnings: [] }
})

/** Decides who the members of view 1 are, and records it. Returns warnings about settings that the node ignores. */
const fromSettings = Effect.fnUntraced(function* (settings: Settings, stored: Stored, dependencies: Dependencies) {
  const disk = yield* SqliteDisk
  const named = settings.members.map(({ id }) => id)
  const hasVoted = stored.ballot.round > 0
  yield* checkProtocol(settings, stored, dependencies.protocols)
  const recorded = yield* disk.membership
  if (recorded === undefined) {
    if (hasVoted) yield* checkLeader(stored.ballot.node, named)
    const membership = yield* fresh(named, dependencies)
    yield* disk.keepMembership(membership)
    return { membership, warnings: [] }
  }
  const hasRun = Membership.pastOf(recorded, hasVoted, false) === "run"
  // A node that has run alone, or with others, cannot run with anybody else.
  if (hasRun && (recorded.members.length === 1 || recorded.others.length > 0)) {
    return { membership: recorded, warnings: yield* checkBound(recorded.members, named) }
  }
  yield* checkMet(recorded, named)
  const membership = Membership.among(recorded, named)
  if (!Membership.isSame(recorded.members, named)) yield* disk.keepMembership(membership)
  return { membership, warnings: [] }
})

// ---------------------------------------------------------------------------------------------------------------------
// The members, from the disk and the settings.

/**
 * Refuses to start a node on a disk whose record forbids that.
 *
 * A violated invariant bars only the build that violated it. A bug can stop all nodes although their disks are sound,
 * and a corrected program must be able to go on from them.
 */
export const checkDisk = Effect.fnUntraced(
  function* ({ directory, node, protocol }: Settings, disk: SqliteDiskService) {
    const recorded = yield* disk.membership
    if (recorded === undefined) return
    const { conflict, isRestored, members, violation } = recorded
    if (conflict !== undefined) return yield* new MembershipRecord.DiskRetired({ problem: conflict })
    if (recorded.protocol !== undefined && recorded.protocol !== protocol) {
      const problem =
        `the disk in "${directory}" belongs to a cluster that runs ${recorded.protocol}, which cannot change ` +
        `its protocol: start the node with ${recorded.protocol}`
      return yield* new InvalidSetting({ setting: "protocol", problem })
    }
    if (violation !== undefined && violation.version === buildOf(yield* Version)) {
      const cure = (yield* Membership.CureOfLoss) ??
        `Keep the directory for a bug report, and start ${node} on an empty one with --disk replaced`
      const problem = `${violation.problem}. ${cure}. ` +
        `If most nodes have stopped, start them with a corrected program, in place of ${violation.version} ` +
        "(docs/monitoring.md#a-violated-invariant)"
      return yield* new MembershipRecord.DiskRetired({ problem })
    }
    if (isRestored && members.length === 0 && (yield* disk.isReplaced)) {
      const problem =
        `the restore into "${directory}" did not finish: remove that directory, and run synod restore again`
      return yield* new InvalidSetting({ setting: "directory", problem })
    }
  },
)

/** The members, and how this node judges others that connect. */
export interface MembersService extends NodeIdentityService {
  /** View 1. */
  readonly first: View.View
  readonly host: Host
  /** Whether this disk has met every other founder. It means nothing once the members have changed. */
  readonly hasMetAll: () => boolean
  /**
   * Notes how far the disks of the peers have come, and how many slots this node knows to be decided. Returns the peers
   * with the digests that count.
   */
  readonly notePeers: (peers: ReadonlyArray<Status>, decided: number) => Effect.Effect<ReadonlyArray<Status>>
  /** The members that ran a version without views when this node last met them. */
  readonly outdated: Effect.Effect<ReadonlyArray<NodeId>>
  /** Why this node has lately refused a peer, or was refused by it; `undefined` if neither happened. */
  readonly refusalOf: (peer: NodeId) => Effect.Effect<string | undefined>
  /** Settings that the node ignores, and nodes that it has refused lately, each with the cure. */
  readonly warnings: Effect.Effect<ReadonlyArray<string>>
}

/** What a node needs to find its members. */
export interface Dependencies {
  readonly protocols: Protocols
  /** Whether the cluster has no views. Default: it has. */
  readonly isFixed?: boolean
  readonly reach: Reach
  /** Draws an id that no other disk, start or cluster has. */
  readonly newDiskId: Effect.Effect<string>
  /** The digest of the catalog of the node's services. */
  readonly catalog: number
}

/** The warning of a node that was removed. */
export const removal =
  "this node was removed from the cluster, and no longer votes. Once the command is done, stop it and delete its directory"

/** Makes an effect that reads the view and the votes on a disk, without its logs. */
const readerOf = (node: NodeId, disk: SqliteDiskService, { protocols }: Dependencies) =>
  Effect.map(ViewsDisk.make(protocols, node), ({ keys, read }) =>
    Effect.gen(function* () {
      const cells = yield* Effect.forEach(keys, (key) => Effect.map(disk.cell(key), (cell) => [key, cell] as const))
      return yield* read({ cells: new Map(cells.filter(([, cell]) => cell !== undefined)), logs: new Map() })
    }))

/** The latest view that the node can learn of; `undefined` if the settings have to describe view 1. */
const findView = Effect.fnUntraced(function* (settings: Settings, stored: Stored, { reach }: Dependencies) {
  const { join, members } = settings
  const disk = yield* SqliteDisk
  const recorded = yield* disk.membership
  const kept = latestOf(stored.state.current ?? undefined, recorded?.lookedUp)
  const isLost = stored.ballot.round === 0 && (yield* disk.isReplaced)
  const isEdited = recorded !== undefined && !Membership.isSame(recorded.members, members.map(({ id }) => id))
  const asks = join.length > 0 || (kept === undefined && (isLost || isEdited))
  const view = latestOf(asks ? (yield* lookUp(settings, reach, recorded?.cluster)).view : undefined, kept)
  // The node that invited this one may be down by now, and the others behind.
  const isOutdated = join.length > 0 && kept === undefined && view !== undefined && !invites(view, settings)
  if (isOutdated) return yield* awaitInvitation(settings, reach, recorded?.cluster)
  if (view !== undefined) return view.number > 1 || members.length === 0 ? view : undefined
  return members.length === 0 || (isLost && join.length > 0)
    ? yield* awaitInvitation(settings, reach, recorded?.cluster)
    : undefined
})

/** Finds the founders, the addresses, and this node among them. */
const resolve = Effect.fnUntraced(function* (settings: Settings, stored: Stored, dependencies: Dependencies) {
  const view = yield* findView(settings, stored, dependencies)
  const { membership, warnings } = view === undefined
    ? yield* fromSettings(settings, stored, dependencies)
    : yield* fromView(view, stored, dependencies)
  const contacts = view?.members ?? settings.members.map(contactOf)
  const founders = membership.members.map((node) => View.find(contacts, node) ?? { node, address: "" })
  const first = View.first(founders, stored.protocol ?? view?.protocol ?? settings.protocol)
  const book = new AddressBook(view ?? first, settings.members)
  return { membership, warnings, first, book, self: book.find(settings.node) ?? (yield* invalidMembers(removal)) }
})

/** Finds the members of a cluster without views. Its protocol may share out slots by the names, so none can ever change. */
const resolveFixed = Effect.fnUntraced(function* (settings: Settings, { newDiskId }: Dependencies) {
  const { protocol } = settings
  const members = settings.members.toSorted((one, other) => one.id < other.id ? -1 : 1)
  const named = members.map(({ id }) => id)
  const membership = (yield* Fixed.recordOn(yield* SqliteDisk, settings)) ??
    { ...Membership.make(named, yield* newDiskId), protocol }
  if (!Membership.isSame(membership.members, named)) {
    const bound = Membership.list(membership.members)
    return yield* invalidMembers(
      `a cluster of ${protocol} keeps its members, and this one has ${bound}: list just those`,
    )
  }
  const first = View.first(members.map(contactOf), protocol)
  return { membership, warnings: [], first, book: new AddressBook(first, members), self: yield* selfOf(settings) }
})

/** Notes the lease of this run. If the last run had a longer one, a leader may still count on it, so this waits it out. */
const withLease = (
  { leaseMs: lastMs = 0, ...membership }: Membership.Membership,
  { lease }: Settings,
): Effect.Effect<Membership.Membership> => {
  const leaseMs = Option.match(lease, { onNone: () => 0, onSome: Duration.toMillis })
  const noted = Effect.succeed(leaseMs > 0 ? { ...membership, leaseMs } : membership)
  return lastMs > leaseMs ? Effect.delay(noted, lastMs) : noted
}

const make = Effect.fnUntraced(function* (settings: Settings, dependencies: Dependencies) {
  const { node } = settings
  const { catalog, isFixed = false, protocols } = dependencies
  const disk = yield* SqliteDisk
  yield* checkDisk(settings, disk)
  const clock = yield* Clock.Clock
  const version = yield* Version
  const read = yield* readerOf(node, disk, dependencies)
  const { book, first, membership, self, warnings } = isFixed
    ? yield* resolveFixed(settings, dependencies)
    : yield* resolve(settings, yield* read, dependencies)
  for (const warning of warnings) yield* Effect.logWarning(warning)
  const isReplaced = yield* disk.isReplaced
  const unique = yield* dependencies.newDiskId
  const record = yield* MembershipRecord.begin(disk, yield* withLease(membership, settings), unique)
  const refusals = new Admissions.Refusals(() => monotonicMs(clock))
  // A running node enters no view whose protocol it lacks.
  const pastOf = (membership: Membership.Membership) =>
    isFixed ? Effect.succeed(Membership.pastOf(membership, Membership.hasMetAll(membership), false)) : Effect.map(
      Effect.catchTag(read, "ProtocolMissing", Effect.die),
      ({ ballot }) => Membership.pastOf(membership, ballot.round > 0, isReplaced),
    )
  const catalogs = new Map<NodeId, number>()
  const host = yield* makeHost(settings, record, book, unique, catalogs)
  const isRemoved = (peer: NodeId) => !View.lists(book.view, peer) && View.find(book.view.vacated, peer) !== undefined
  let isStopping = false
  return {
    first,
    self,
    book,
    identity: host.identity,
    host: { ...host, isStopping: () => isStopping },
    noteStop: () => void (isStopping = true),
    hasMetAll: () => Membership.hasMetAll(record.current()),
    notePeers: peerNoter(record),
    noteViolation: (problem: string) =>
      record.modify((current) => ({ ...current, violation: { problem, version: buildOf(version) } })),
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
  ): Layer.Layer<Members | NodeIdentity, Error, SqliteDisk> =>
    Layer.effectContext(
      Effect.map(make(settings, dependencies), (all) => Context.add(Context.make(Members, all), NodeIdentity, all)),
    )
}
