/**
 * A deployed node: services on a replicated log, over WebSockets, with an SQLite disk.
 *
 * @module
 */
import { Effect, FileSystem, Layer, Option } from "effect"
import * as Location from "../model/Location.ts"
import type { NodeId } from "../model/NodeId.ts"
import { majority } from "../model/Quorum.ts"
import type { Network } from "../network/mod.ts"
import * as Port from "../network/websocket/port.ts"
import type { Options as LogOptions } from "../protocols/log/layer.ts"
import { ReplicatedLog } from "../protocols/mod.ts"
import * as Views from "../protocols/reconfiguration/mod.ts"
import { atClientPort } from "../replicated/client/WebSocketClient.ts"
import * as Transport from "../replicated/client/Transport.ts"
import { Replica, ReplicatedClient } from "../replicated/mod.ts"
import * as Server from "../replicated/server/mod.ts"
import * as Http from "../services/http/mod.ts"
import { filesOf } from "../storage/sqlite/files.ts"
import { SqliteDisk } from "../storage/sqlite/mod.ts"
import * as Certificates from "./network/certificates.ts"
import * as Disk from "./disk.ts"
import { InvalidSetting } from "./settings/load.ts"
import type { Member } from "./settings/Member.ts"
import { AddressBook } from "./membership/AddressBook.ts"
import * as CheckedViews from "./membership/checkedViews.ts"
import { awaitInvitation, reachOf } from "./membership/lookUp.ts"
import { Members, type MembersService } from "./membership/Members.ts"
import { networkOf } from "./network/peers.ts"
import { fullnessOf, mostBytes } from "./memory.ts"
import { roomForClients } from "./network/openFiles.ts"
import * as Protocols from "./protocols.ts"
import { routes } from "./routes.ts"
import { OwnServices, readyMade } from "./services.ts"
import type { Settings } from "./settings/settings.ts"
import { Version } from "../cli/version.ts"

export { networkOf }

/** The node of these settings, as one of their members. */
export const selfOf = ({ members, node }: Settings): Effect.Effect<Member, InvalidSetting> => {
  const self = members.find(({ id }) => id === node)
  if (self !== undefined) return Effect.succeed(self)
  const names = members.map(({ id }) => id).join(", ")
  return new InvalidSetting({ setting: "members", problem: `node "${node}" is not among ${names}` })
}

/**
 * The options of the node's log. With an empty disk, it has no vote until every other member has taken part. This holds
 * in a new cluster, and after a disk was lost.
 */
const logOf = (settings: Settings, founders: ReadonlyArray<NodeId>, isReplaced: boolean): LogOptions => {
  const { electionTimeoutMax, electionTimeoutMin, heartbeat, lease, leaseClockDrift, node } = settings
  return {
    id: node,
    members: founders,
    pace: { heartbeat, electionTimeout: [electionTimeoutMin, electionTimeoutMax] },
    ...Option.isSome(lease) ? { lease: { duration: lease.value, maxClockDrift: leaseClockDrift } } : {},
    rejoin: isReplaced,
    founds: !isReplaced && founders.length > 1,
  }
}

/** Checks the options of the log. The members count only as far as the settings decide about them. */
const checkLog = (settings: Settings) => {
  const { disk, join, members, node, protocol } = settings
  const { check } = Protocols.byName[protocol]
  if (disk === "existing" || join.length > 0) return check(logOf(settings, [node], false))
  const options = logOf(settings, members.map(({ id }) => id), disk === "replaced")
  // A cluster that has changed may have an even number of members.
  return check(disk === "new" ? options : { ...options, quorums: majority(members.length) })
}

/** The options of the node's port for clients, except for its address. */
const serverOf = Effect.fnUntraced(function* (settings: Settings) {
  const { allowOrigin, listen, node, token } = settings
  const tls = yield* Certificates.ofClients(settings)
  const options: Server.Options = {
    node,
    listen: { hostname: listen, port: 0 },
    origins: Option.match(allowOrigin, { onNone: () => [], onSome: (origins) => origins.split(",") }),
    limits: { connections: yield* roomForClients(Server.mostConnections) },
    ...Option.isSome(token) ? { token: token.value } : {},
    ...tls === undefined ? {} : { tls: { ...tls, optional: settings.tls === "optional" } },
  }
  yield* Server.check(options)
  return options
})

/** Reaches the port for clients of another node, by `HOST:PORT`. */
type Reach = (address: string) => Transport.Transport

/** The ports for clients of the other nodes. */
const othersOf = ({ book, self }: MembersService): ReadonlyArray<string> =>
  book.listed.flatMap(({ clientPort, host, id }) => id === self.id ? [] : [`${host}:${clientPort}`])

/** The node's own client of the cluster. It reaches this node directly, and the others by the network. */
const clientOf = ({ node }: Settings, reach: Reach) =>
  Layer.unwrap(Effect.gen(function* () {
    return ReplicatedClient.layer([Transport.memory(node, yield* Replica), ...othersOf(yield* Members).map(reach)], {
      isFirstNearest: true,
      transportTo: (contact) => contact.node === node ? undefined : atClientPort(reach)(contact),
    })
  }))

/** The HTTP routes of the node. */
const makeRoutes = Effect.gen(function* () {
  const replica = yield* Replica
  const context = yield* Effect.context<never>()
  const services = yield* Http.handler
  // The first description of the API blocks the node for a tenth of a second. So make it now, while no client waits.
  yield* Effect.promise(async () => (await services(new Request("http://localhost/docs"))).body?.cancel())
  return routes(yield* ReplicatedLog, replica, context, services)
})

/**
 * Decides how to open the disk. A node that joins gets one once the cluster lists it. Its name may have been used
 * before, so that disk counts as a replacement.
 *
 * Checks the ports before a disk is created, so that a failed start leaves none behind. An existing disk shows by itself
 * who uses it.
 */
const diskOf = Effect.fnUntraced(function* (settings: Settings) {
  const { directory, disk, join, listen: hostname, members, node } = settings
  const { exists } = yield* FileSystem.FileSystem
  const isJoining = join.length > 0
  const isThere = yield* Effect.orElseSucceed(exists(filesOf(directory).database), () => false)
  if (isThere || (disk === "existing" && !isJoining)) return disk
  const invited = isJoining ? new AddressBook(yield* awaitInvitation(settings), members).find(node) : undefined
  const { clientPort, peerPort } = invited ?? (yield* selfOf(settings))
  yield* Port.check({ whom: "peers", hostname, port: peerPort })
  yield* Port.check({ whom: "clients", hostname, port: clientPort })
  return isJoining ? "replaced" : disk
})

/**
 * Runs the node that these settings describe on a network, and serves its clients. If it is traced, its work is
 * recorded in spans. All settings are checked before the disk is created, because a disk is new only once.
 */
export const layerOn = <E>(network: Layer.Layer<Network, E, Members>, settings: Settings, isTraced: boolean) =>
  Layer.unwrap(Effect.gen(function* () {
    const { join, listen: hostname, node, snapshotBytes } = settings
    if (join.length === 0) yield* selfOf(settings)
    yield* checkLog(settings)
    const server = yield* serverOf(settings)
    const reach = yield* reachOf(settings)
    const disk = yield* diskOf(settings)
    const ownServices = yield* OwnServices
    const version = yield* Version
    return Layer.unwrap(Effect.gen(function* () {
      const { book, self } = yield* Members
      const names = [...settings.members, ...book.listed].map(({ host }) => host)
      const routes = yield* makeRoutes
      return Server.ReplicaServer.layer({ ...server, listen: { hostname, port: self.clientPort }, names, routes })
    })).pipe(
      Layer.provideMerge(clientOf(settings, reach)),
      Layer.provideMerge(Layer.unwrap(Effect.gen(function* () {
        const { sizeBytes } = yield* SqliteDisk
        const members = yield* Members
        return Replica.layer({
          id: node,
          services: [...readyMade, ...ownServices],
          compactAfterLength: snapshotBytes,
          mostBytes: mostBytes(),
          others: yield* fullnessOf(() => othersOf(members), reach),
          diskBytes: Effect.orElseSucceed(sizeBytes, () => 0),
          version,
          warnings: members.warnings,
        })
      }))),
      Layer.provideMerge(CheckedViews.layer),
      Layer.provideMerge(Layer.unwrap(Effect.gen(function* () {
        const { isReplaced } = yield* SqliteDisk
        const { first, self } = yield* Members
        const cluster = { first, protocols: Protocols.all, address: Location.format(self) }
        return Views.layer({ ...logOf(settings, first.founders, yield* isReplaced), ...cluster, spans: isTraced })
      }))),
      Layer.provide(network),
      Layer.provideMerge(Members.layer(settings)),
      Layer.provide(Disk.layer({ ...settings, disk })),
    )
  }))

/** Runs the node on the network that the settings describe. */
export const layer = (settings: Settings, isTraced: boolean) =>
  Layer.unwrap(Effect.map(networkOf(settings), (network) => layerOn(network, settings, isTraced)))
