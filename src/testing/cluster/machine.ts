/**
 * A server on a simulated machine. Its peers reach it by the simulated network, without a handshake.
 *
 * @module
 */
import { Deferred, Effect, Layer } from "effect"
import { Network } from "../../network/mod.ts"
import { Replica, type RunningReplica } from "../../replicated/mod.ts"
import type { Reach } from "../../serve/membership/lookUp.ts"
import { MostBytes } from "../../serve/memory.ts"
import { Server, type ServerDisk, ServerNetwork } from "../../serve/mod.ts"

/** The room of a node with the default heap. It is fixed, so that a test does the same on every machine. */
const mostBytes = 800 * 2 ** 20

/** Runs a server, and provides its replica in place of a port for clients. */
export const layer = (
  options: Server.Options,
  reach: Reach,
): Layer.Layer<Replica, Server.ServerFailed, Network | ServerDisk> =>
  Layer.unwrap(Effect.gen(function* () {
    const served = yield* Deferred.make<RunningReplica>()
    const peers = Layer.succeed(Network, yield* Network)
    const clients = Layer.effectDiscard(Effect.flatMap(Replica, (replica) => Deferred.succeed(served, replica)))
    const portsOf = () => Effect.succeed({ peers, clients, reach, checkFree: () => Effect.void })
    return Layer.effect(Replica, Deferred.await(served)).pipe(
      Layer.provide(Server.layer(options)),
      Layer.provide([Layer.succeed(ServerNetwork, { portsOf }), Layer.succeed(MostBytes, mostBytes)]),
    )
  }))
