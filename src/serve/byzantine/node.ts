/**
 * Puts together a node whose protocol bears lies. Its members are fixed. It has none of the parts of `../node.ts` that
 * believe a single peer: views, news of members, and the comparison of sizes, versions and digests.
 *
 * @module
 */
import { Context, Deferred, Duration, Effect, Layer } from "effect"
import { Keyring } from "../../model/Keys.ts"
import type { LogProtocol } from "../../protocols/log/LogProtocol.ts"
import type { CommandCheck } from "../../protocols/ReplicatedLog.ts"
import * as QuorumClient from "../../replicated/client/quorum/QuorumClient.ts"
import * as Transport from "../../replicated/client/Transport.ts"
import { Replica, ReplicatedClient } from "../../replicated/mod.ts"
import * as ByzantineReplica from "../../replicated/replica/byzantine/make.ts"
import { SqliteDisk } from "../../storage/sqlite/SqliteDisk.ts"
import * as LaterClient from "../application/LaterClient.ts"
import * as Router from "../application/router.ts"
import { ServerDisk } from "../disk/ServerDisk.ts"
import type { Reach } from "../membership/lookUp.ts"
import { Seat } from "../membership/Seat.ts"
import { MostBytes } from "../memory.ts"
import type { OwnKeys, Ports } from "../network/contract.ts"
import { OwnRoutes } from "../network/routes.ts"
import { ServerNetwork } from "../network/ServerNetwork.ts"
import type { Options } from "../node.ts"
import { NodeServices } from "../services.ts"
import { selfOf } from "../settings/load.ts"
import type { Settings } from "../settings/settings.ts"
import { Version } from "../version.ts"
import * as Refusals from "./refusals.ts"
import * as Relays from "./relays.ts"
import * as Seats from "./seat.ts"

/** The ports for clients of the other nodes. */
const othersOf = ({ members, node }: Settings, reach: Reach) =>
  new Map(members.flatMap(({ clientPort, host, id }) => id === node ? [] : [[id, reach(`${host}:${clientPort}`)]]))

const logOptionsOf = ({ electionTimeoutMax, electionTimeoutMin, heartbeat, node }: Settings, keys: OwnKeys) => ({
  id: node,
  members: keys.signatories.nodes,
  pace: { heartbeat, electionTimeout: [electionTimeoutMin, electionTimeoutMax] as const },
})

/** The node's own client, for callers by HTTP. They trust this node, but it trusts no other. */
const clientOf = (settings: Settings, keys: OwnKeys, reach: Reach) =>
  Layer.effect(
    ReplicatedClient,
    Effect.gen(function* () {
      const replica = yield* Replica
      const { address, connect } = Transport.memory(settings.node, replica)
      const own: Transport.Transport = {
        address,
        connect: (listener) =>
          connect({ ...listener, opened: (node, send) => listener.opened(node, send, replica.identity?.()) }),
      }
      const transports = [own, ...othersOf(settings, reach).values()]
      return yield* QuorumClient.make(transports, keys.signatories, yield* keys.newClient, { isFirstNearest: true })
    }),
  )

/** The log, and the replica on it. The log votes for nothing until the replica can check it. */
const replicaOf = (
  { services, settings, spans }: Options,
  protocol: LogProtocol,
  keys: OwnKeys,
  reach: Reach,
  warnings: Effect.Effect<ReadonlyArray<string>>,
) =>
  Layer.unwrap(Effect.gen(function* () {
    const { sizeBytes } = yield* SqliteDisk
    const check = yield* Deferred.make<CommandCheck>()
    const log = protocol.layer({
      ...logOptionsOf(settings, keys),
      spans,
      checkCommand: (command) => Effect.flatMap(Deferred.await(check), (checkCommand) => checkCommand(command)),
    })
    const replica = Effect.gen(function* () {
      const made = yield* ByzantineReplica.make({
        id: settings.node,
        cluster: settings.cluster,
        services,
        keys,
        quota: settings.quota,
        compactAfterLength: settings.snapshotBytes,
        patienceMs: 2 * Duration.toMillis(settings.electionTimeoutMax),
        relay: yield* Relays.make(othersOf(settings, reach)),
        mostBytes: yield* MostBytes,
        diskBytes: Effect.orElseSucceed(sizeBytes, () => 0),
        diskFormat: (yield* ServerDisk).format,
        results: yield* (yield* ServerDisk).results(settings),
        version: yield* Version,
        warnings,
      })
      yield* Deferred.succeed(check, made.checkCommand)
      return made
    })
    const keyring = Layer.succeed(Keyring, (node) => node === keys.node ? keys : undefined)
    return Layer.provideMerge(Layer.effect(Replica, replica), Layer.provide(log, keyring))
  }))

/** Checks the ports before a disk is created, so that a failed start leaves none behind. */
const diskOf = Effect.fnUntraced(function* (settings: Settings, { checkFree }: Ports) {
  const { exists, open } = yield* ServerDisk
  if (settings.disk !== "existing" && !(yield* exists(settings))) yield* checkFree(yield* selfOf(settings))
  return open(settings)
})

/** Starts a node. All settings are checked before the disk is created, because a disk is new only once. */
export const layer = (options: Options, protocol: LogProtocol) =>
  Layer.unwrap(Effect.gen(function* () {
    const { openRoutes, routes, services, settings } = options
    yield* Refusals.check(options, protocol)
    const { keysOf, portsOf } = yield* ServerNetwork
    const keys = yield* keysOf(settings)
    yield* protocol.check(logOptionsOf(settings, keys))
    const ports = yield* portsOf(settings, keys)
    const later = yield* LaterClient.make
    const own = yield* (routes ?? openRoutes) === undefined ? Effect.service(OwnRoutes) : Router.make(options, later)
    const seated = Effect.map(Seats.make(settings, keys.signatories), ({ seat, warnings }) =>
      ports.clients.pipe(
        Layer.provide(Layer.succeedContext(Context.add(Context.make(OwnRoutes, own), NodeServices, services))),
        Layer.provide(later.connect),
        Layer.provideMerge(clientOf(settings, keys, ports.reach)),
        Layer.provideMerge(replicaOf(options, protocol, keys, ports.reach, warnings)),
        Layer.provide(ports.peers),
        Layer.provideMerge(Layer.succeed(Seat, seat)),
      ))
    return Layer.provide(Layer.unwrap(seated), yield* diskOf(settings, ports))
  }))
