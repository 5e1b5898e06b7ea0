/**
 * Builds the middleware of a node's services before the node has a disk, or a client of its cluster.
 *
 * @module
 */
import { Context, Deferred, Effect, Layer, type Scope, Stream } from "effect"
import type { NodeId } from "../model/NodeId.ts"
import { InvalidReplica, ReplicatedClient, type ReplicatedClientService } from "../replicated/mod.ts"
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

/** A Layer that has waited so long for the cluster needs it to finish. A fiber that it has forked may wait longer. */
const patience = "5 seconds"

const tooEarly =
  "the Layer of a middleware waits for the cluster, but the node cannot start before that Layer is built; " +
  "call the cluster inside the middleware, or in a fiber that the Layer forks"

/** Builds the Layers of the services, and refuses a service whose middleware has no implementation. */
export const build: (id: NodeId, services: Services) => Effect.Effect<Built, InvalidReplica, Scope.Scope> = Effect
  .fnUntraced(function* (id, services) {
    const [client, wanted] = [yield* Deferred.make<ReplicatedClientService>(), yield* Deferred.make<void>()]
    const later = standIn(Effect.andThen(Deferred.succeed(wanted, undefined), Deferred.await(client)))
    const stuck = Effect.andThen(
      Deferred.await(wanted),
      Effect.delay(Effect.fail(new InvalidReplica({ node: id, problem: tooEarly })), patience),
    )
    const guards = yield* Guards.make({ id, services }).pipe(
      Effect.provideService(ReplicatedClient, later),
      Effect.raceFirst(stuck),
    )
    return {
      services: services.map((service) => {
        const built = guards.get(service.name)
        if (built === undefined || (service.middleware === undefined && built.procedures.size === 0)) return service
        return { ...service, middleware: Layer.succeedContext(Context.add(built.context, ReplicatedClient, later)) }
      }),
      connect: Layer.effectDiscard(Effect.flatMap(ReplicatedClient, (made) => Deferred.succeed(client, made))),
    }
  })
