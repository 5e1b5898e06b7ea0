/**
 * Puts a node together, from its disk up to its port for clients and its author's background work.
 *
 * @module
 */
import { Context, Effect, Layer, Option, Scope } from "effect"
import { makeRouted } from "../connect/ReplicatedClient.ts"
import { lazy } from "../internal/lazy.ts"
import { Timers } from "../internal/time/Timers.ts"
import type { Network } from "../network/Network.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { ReplicatedLog } from "../protocols/ReplicatedLog.ts"
import { Views } from "../protocols/Views.ts"
import { atClientPort } from "../replicated/client/Discovery.ts"
import * as Transport from "../replicated/client/Transport.ts"
import * as Catalogs from "../replicated/machine/service/catalog.ts"
import { Replica, ReplicatedClient } from "../replicated/mod.ts"
import { problemWithServices } from "../replicated/replica/commands/manyLeaders.ts"
import { HostCommand, Isolation, TakesJobs } from "../services/workers.ts"
import { SqliteDisk } from "../storage/sqlite/serve.ts"
import { Storage } from "../storage/Storage.ts"
import {
  type Application,
  buildMiddleware,
  type DeferredClient,
  makeDeferredClient,
  runSingletons,
} from "./Application.ts"
import * as Clusters from "./clusters.ts"
import { HeapShare, maxDiskBytes, MaxMemoryBytes } from "./limits.ts"
import * as Log from "./log.ts"
import { AddressBook } from "./membership/AddressBook.ts"
import { awaitInvitation, type Reach, withinCluster } from "./membership/lookUp.ts"
import { Members, type MembersService } from "./membership/Members.ts"
import type { Ports } from "./network/contract.ts"
import { OwnRoutes } from "./network/routes.ts"
import { reconnectMs, ServerNetwork } from "./network/ServerNetwork.ts"
import * as PeerStatus from "./peerStatus.ts"
import type { Protocols } from "./protocols.ts"
import { ServerDisk } from "./ServerDisk.ts"
import { hasActors, NodeServices, type Services } from "./services.ts"
import { selfOf } from "./settings/load.ts"
import type { Settings } from "./settings/settings.ts"
import { Version } from "./version.ts"
import * as WorkerProcess from "./WorkerProcess.ts"

/** The parts of a node that a simulation varies beyond its settings: to reach rare paths soon, and to plant bugs. */
export interface ServeParts {
  /** The protocols to run, given those that the node knows. */
  readonly protocols: (known: Protocols) => Protocols
  /** Makes the replica of the node's services. */
  readonly replica: typeof Replica.layer
}

/** The parts of this node. Default: those of a deployed node. */
export const ServeParts: Context.Reference<ServeParts> = Context.Reference<ServeParts>("@synod/synod/serve/Parts", {
  defaultValue: () => ({ protocols: (known) => known, replica: Replica.layer }),
})

/** Everything that a node runs. */
export interface Options extends Application {
  readonly settings: Settings
  readonly services: Services
  readonly protocols: Protocols
  readonly spans: boolean
}

const catalogOf = (services: Services): number => Catalogs.digestOf(Catalogs.of(services))

/** The ports for clients of the other nodes. */
const othersOf = ({ book, self }: MembersService): ReadonlyArray<string> =>
  book.listed.flatMap(({ clientPort, host, id }) => id === self.id ? [] : [`${host}:${clientPort}`])

/** The node's own client of the cluster. It reaches this node directly, and the others by the network. */
const clientOf = ({ node }: Settings, reachAny: Reach, allPropose: boolean) =>
  Layer.unwrap(Effect.gen(function* () {
    const members = yield* Members
    const reach = withinCluster(reachAny, members.identity)
    return Layer.effect(
      ReplicatedClient,
      makeRouted([Transport.memory(node, yield* Replica), ...othersOf(members).map(reach)], {
        isFirstNearest: true,
        returnsToFirst: allPropose,
        transportTo: (contact) => contact.node === node ? undefined : atClientPort(reach)(contact),
      }, atClientPort(reachAny)),
    )
  }))

/** The node's services. */
const replicaOf = (
  { services, settings }: Options,
  reach: Reach,
  deferred: DeferredClient,
  listed: Clusters.Listed,
) =>
  Layer.unwrap(Effect.gen(function* () {
    // A large store has hundreds of files.
    const diskBytes = yield* Effect.cachedWithTTL(
      Effect.orElseSucceed((yield* SqliteDisk).sizeBytes, () => 0),
      "2 seconds",
    )
    const [{ rows: stores }, heapLength] = [yield* Storage, (yield* HeapShare) * settings.snapshotBytes]
    const members = yield* Members
    const { allPropose = false, status } = yield* ReplicatedLog
    const warnings = Option.getOrUndefined(yield* Effect.serviceOption(Views))?.warnings ?? Effect.succeed([])
    const peers = yield* PeerStatus.make(
      () => othersOf(members),
      withinCluster(reach, members.identity),
      Catalogs.of(services),
    )
    return (yield* ServeParts).replica({
      id: settings.node,
      services,
      partition: settings.partition,
      compactAfterLength: settings.snapshotBytes,
      mostBytes: yield* MaxMemoryBytes,
      others: Effect.flatMap(peers, (peers) =>
        Effect.flatMap(status, ({ decided }) => members.notePeers(peers, decided))),
      host: allPropose ? { ...members.host, onlyView: members.first } : members.host,
      clusters: yield* Clusters.make({ identity: members.identity, own: deferred.client, listed }),
      rows: allPropose ? undefined : stores && { stores, heapLength },
      diskBytes,
      mostDiskBytes: Effect.zipWith(diskBytes, (yield* ServerDisk).freeBytes(settings), maxDiskBytes),
      diskFormat: (yield* ServerDisk).format,
      results: yield* (yield* ServerDisk).results(settings),
      crashNotes: yield* (yield* ServerDisk).crashNotes?.(settings) ?? Effect.undefined,
      version: yield* Version,
      warnings: Effect.zipWith(members.warnings, warnings, (some, others) => [...some, ...others]),
    })
  }))

/**
 * Decides how to open the disk. A node that joins gets one once the cluster lists it. Its name may have been used
 * before, so that disk counts as a replacement.
 *
 * Checks the ports before a disk is created, so that a failed start leaves none behind. An existing disk shows by itself
 * who uses it.
 */
export const diskOf = Effect.fnUntraced(function* (settings: Settings, { checkFree, reach }: Ports) {
  const { disk, join, members, node } = settings
  const { exists, open } = yield* ServerDisk
  const isJoining = join.length > 0
  if ((yield* exists(settings)) || (disk === "existing" && !isJoining)) return open(settings)
  const invited = isJoining ? new AddressBook(yield* awaitInvitation(settings, reach), members).find(node) : undefined
  yield* checkFree(invited ?? (yield* selfOf(settings)))
  return open({ ...settings, disk: isJoining ? "replaced" : disk })
})

/**
 * A single founder needs nobody's vote. If it is in truth a member that has lost its disk, it would acknowledge writes
 * until an old peer reaches it. So it gives its peers time for that, once.
 */
const awaitOldPeers = ({ disk, join, members }: Settings) =>
  Layer.effectDiscard(Effect.gen(function* () {
    if (disk !== "new" || members.length > 1 || join.length > 0) return
    const [{ after }, { conflict }] = [yield* Timers, yield* Members]
    const waited = Effect.callback((resume) => Effect.sync(after(1.5 * reconnectMs[1], () => resume(Effect.void))))
    yield* Effect.raceFirst(waited, conflict)
  }))

type Router = typeof import("./ownRouter.ts")

/** Loads the code that builds an author's routes. A simulated world cannot wait for an import, so it provides that itself. */
export const RouterModule: Context.Reference<Effect.Effect<Router>> = Context.Reference(
  "@synod/synod/serve/RouterModule",
  { defaultValue: () => lazy<Router>(() => import("./ownRouter.ts" satisfies string)) },
)

type Partitions = typeof import("../partitions/node/parts.ts")

/** Loads the code of partitions, in the same way. */
export const PartitionsModule: Context.Reference<Effect.Effect<Partitions>> = Context.Reference(
  "@synod/synod/serve/PartitionsModule",
  { defaultValue: () => lazy<Partitions>(() => import("../partitions/node/parts.ts" satisfies string)) },
)

/** The node's work for its partition. */
const tasksOf = ({ run }: Partitions, services: Services, { secret, token }: Settings, reach: Reach) =>
  Layer.effectDiscard(
    Members.use(({ book, identity, self }) =>
      run(services, {
        id: self.id,
        clusterId: () => identity().id,
        view: () => book.view,
        transportTo: atClientPort(reach),
        secret,
        token,
      })
    ),
  )

/** The author's routes. */
export const routesOf = (options: Options, deferred: DeferredClient) =>
  (options.routes ?? options.openRoutes) === undefined
    ? Effect.service(OwnRoutes)
    : Effect.flatMap(Effect.flatten(RouterModule), ({ makeRouter }) => makeRouter(options, deferred))

/** A job may block its node, so the leader comes last. Clients tend to use the first member. */
const rankOf = ({ book, self }: MembersService, leader: string | undefined): number =>
  book.listed.filter(({ id }) => id !== leader && (id > self.id || self.id === leader)).length

const isolationOf = Effect.fnUntraced(function* (reach: Reach, ofChild: Scope.Scope) {
  const [members, { status }] = [yield* Members, yield* ReplicatedLog]
  return {
    arePeersUp: yield* PeerStatus.makePing(() => othersOf(members), withinCluster(reach, members.identity)),
    rank: Effect.map(status, ({ leader }) => rankOf(members, Option.getOrUndefined(leader))),
    workInChild: yield* Scope.provide(WorkerProcess.make(`${members.self.host}:${members.self.clientPort}`), ofChild),
  }
})

/** The author's background work. It starts last, and stops first. */
const singletonsOf = ({ settings, singletons }: Options, reach: Reach, partitions: Partitions | undefined) =>
  singletons === undefined ? Layer.empty : Layer.effectDiscard(Effect.gen(function* () {
    // A campaign that waits in a spare cluster would outlast its own lease.
    const ready = partitions?.localOf(yield* Replica)?.hasBuckets
    const ofChild = yield* Scope.fork(yield* Effect.scope)
    const isolation = (yield* HostCommand) === "serve" ? yield* isolationOf(reach, ofChild) : undefined
    yield* runSingletons(singletons, settings.node, ready).pipe(
      Effect.provideService(TakesJobs, settings.workers === "all"),
      Effect.provideService(Isolation, isolation),
    )
    // The workers wait for attempts to be given back, so the child must stop first.
    yield* Effect.addFinalizer((exit) => Scope.close(ofChild, exit))
  }))

/**
 * Starts a node. `fixed` is its protocol, if every member proposes in that. All settings are checked before the disk is
 * created, because a disk is new only once.
 */
export const layer = (options: Options, fixed?: LogProtocol) =>
  Layer.unwrap(Effect.gen(function* () {
    const { settings, spans } = options
    const protocols = (yield* ServeParts).protocols(options.protocols)
    const { newId: newDiskId } = yield* ServerDisk
    const ports = yield* (yield* ServerNetwork).portsOf(settings)
    const { clients, peers, reach } = ports
    const isFixed = fixed !== undefined
    yield* isFixed ? Log.checkFixed(settings, fixed) : Log.check(settings, protocols)
    const problem = fixed && problemWithServices(options.services)
    if (problem !== undefined) return yield* Effect.fail(new Error(problem))
    const log: Layer.Layer<ReplicatedLog, Error, Members | Network | SqliteDisk | Storage> = isFixed
      ? Log.layerFixed(settings, fixed, spans)
      : Log.layer(settings, protocols, spans, reach)
    const listed = yield* Clusters.listedIn(settings, ports)
    const deferred = yield* makeDeferredClient
    const partitions = !isFixed && hasActors(options.services) ? yield* Effect.flatten(PartitionsModule) : undefined
    if (partitions !== undefined) yield* partitions.pinPartitionKeys(options.services)
    const all = partitions ? [...options.services, partitions.PartitionsServer] : options.services
    const services = yield* buildMiddleware(settings.node, all, deferred)
    const routes = yield* routesOf(options, deferred)
    return singletonsOf(options, reach, partitions).pipe(
      Layer.provide(clients),
      Layer.provide(partitions === undefined ? Layer.empty : tasksOf(partitions, services, settings, reach)),
      Layer.provide([Layer.succeed(OwnRoutes, routes), Layer.succeed(NodeServices, options.services)]),
      Layer.provide(deferred.connect),
      Layer.provideMerge(clientOf(settings, reach, isFixed)),
      Layer.provideMerge(replicaOf({ ...options, services }, reach, deferred, listed)),
      Layer.provide(awaitOldPeers(settings)),
      Layer.provideMerge(log),
      Layer.provide(peers),
      Layer.provideMerge(
        Members.layer(settings, { protocols, isFixed, reach, newDiskId, catalog: catalogOf(all) }),
      ),
      Layer.provide(yield* diskOf(settings, ports)),
    )
  }))
