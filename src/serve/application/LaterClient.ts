/**
 * A client for the Layers of a node's author. The node builds those before it has a disk, so that a mistake in them leaves
 * none behind. But only then can it make its client.
 *
 * @module
 */
import { Deferred, Effect, Layer, Stream } from "effect"
import { ReplicatedClient, type ReplicatedClientService } from "../../replicated/mod.ts"

/** A client that stands in for the node's. */
export interface LaterClient {
  /** Builds something with that client. Fails with `refuse` if the build waits for the cluster. */
  readonly build: <A, E, R>(
    effect: Effect.Effect<A, E, R>,
    refuse: (problem: string) => E,
  ) => Effect.Effect<A, E, Exclude<R, ReplicatedClient>>
  /** Its requests wait until the node has a client. */
  readonly client: ReplicatedClientService
  /** Lets the node's client take over. */
  readonly connect: Layer.Layer<never, never, ReplicatedClient>
}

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

const tooEarly = "a Layer waits for the cluster, but the node cannot start before that Layer is built; " +
  "call the cluster for each request, or in a fiber that the Layer forks"

/** Makes one for a node. */
export const make: Effect.Effect<LaterClient> = Effect.map(Deferred.make<ReplicatedClientService>(), (client) => ({
  build: (effect, refuse) =>
    Effect.flatMap(Deferred.make<void>(), (wanted) => {
      const later = standIn(Effect.andThen(Deferred.succeed(wanted, undefined), Deferred.await(client)))
      const stuck = Effect.andThen(
        Deferred.await(wanted),
        Effect.delay(Effect.failSync(() => refuse(tooEarly)), patience),
      )
      return Effect.raceFirst(Effect.provideService(effect, ReplicatedClient, later), stuck)
    }),
  client: standIn(Deferred.await(client)),
  connect: Layer.effectDiscard(Effect.flatMap(ReplicatedClient, (made) => Deferred.succeed(client, made))),
}))
