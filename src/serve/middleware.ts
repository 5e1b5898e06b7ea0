/**
 * Builds the middleware of a node's services before the node has a disk, or a client of its cluster.
 *
 * @module
 */
import { Context, Effect, Layer, type Scope, Stream } from "effect"
import type { NodeId } from "../model/NodeId.ts"
import { type InvalidReplica, ReplicatedClient, type ReplicatedClientService } from "../replicated/mod.ts"
import * as Guards from "../replicated/replica/gate/Guards.ts"
import type { Services } from "./services.ts"

/** The services of a node, ready to run. */
export interface Built {
  readonly services: Services
  /** Gives their middleware the node's client. */
  readonly connect: Layer.Layer<never, never, ReplicatedClient>
}

/** A client that stands in for the node's, which is made later. */
const standIn = (client: Effect.Effect<ReplicatedClientService>): ReplicatedClientService => ({
  call: (procedure) => Effect.flatMap(client, ({ call }) => call(procedure)),
  query: (...request) => Effect.flatMap(client, ({ query }) => query(...request)),
  live: (procedure) => Stream.unwrap(Effect.map(client, ({ live }) => live(procedure))),
  watch: (...request) => Stream.unwrap(Effect.map(client, ({ watch }) => watch(...request))),
  status: Effect.flatMap(client, ({ status }) => status),
  outage: Stream.unwrap(Effect.map(client, ({ outage }) => outage)),
})

const tooEarly = "it used the ReplicatedClient before the node had started; call the cluster inside the middleware"

/** Builds the Layers of the services, and refuses a service whose middleware has no implementation. */
export const build: (id: NodeId, services: Services) => Effect.Effect<Built, InvalidReplica, Scope.Scope> = Effect
  .fnUntraced(function* (id, services) {
    let client: ReplicatedClientService | undefined
    const later = standIn(Effect.suspend(() => client ? Effect.succeed(client) : Effect.die(new Error(tooEarly))))
    const guards = yield* Effect.provideService(Guards.make({ id, services }), ReplicatedClient, later)
    return {
      services: services.map((service) => {
        const built = guards.get(service.name)
        if (built === undefined || (built.watch === undefined && built.procedures.size === 0)) return service
        return { ...service, middleware: Layer.succeedContext(Context.add(built.context, ReplicatedClient, later)) }
      }),
      connect: Layer.effectDiscard(Effect.map(ReplicatedClient, (made) => client = made)),
    }
  })
