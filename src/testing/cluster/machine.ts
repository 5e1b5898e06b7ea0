/**
 * A server on a simulated machine. Its peers reach it by the simulated network, without a handshake.
 *
 * @module
 */
import { Deferred, Effect, Layer } from "effect"
import { Network } from "../../network/mod.ts"
import { Replica, type RunningReplica } from "../../replicated/mod.ts"
import type { Reach } from "../../serve/membership/lookUp.ts"
import { Server, type ServerDisk, ServerNetwork } from "../../serve/mod.ts"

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
      Layer.provide(Layer.succeed(ServerNetwork, { portsOf })),
    )
  }))
