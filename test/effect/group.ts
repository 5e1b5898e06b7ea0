/** A simulated group of three nodes that runs the services of the stores. */
import { Effect, Layer, Option, type Scope } from "effect"
import { services } from "../../src/effect/mod.ts"
import { Timers } from "../../src/internal/time/Timers.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { ReplicatedLog } from "../../src/protocols/mod.ts"
import * as MultiPaxos from "../../src/protocols/multipaxos/mod.ts"
import { Replica, ReplicatedClient } from "../../src/replicated/mod.ts"
import { transport } from "../../src/testing/cluster/transport.ts"
import { Cluster } from "../../src/testing/simulation/mod.ts"
import { live } from "../support/seeds.ts"

export interface Group {
  readonly killLeader: Effect.Effect<void>
  readonly killAll: Effect.Effect<void>
  /** Restarts all nodes from their snapshots and logs. */
  readonly restartAll: Effect.Effect<void>
}

const members = ["a", "b", "c"].map((id) => NodeId.make(id))

/** Runs a test with a client of a new group, whose calls take no time. The test fails after ten virtual minutes. */
export const inGroup = (
  test: (group: Group) => Effect.gen.Return<void, unknown, ReplicatedClient | Scope.Scope>,
  seed = 1,
) =>
(): Effect.Effect<void> =>
  live(
    Effect.gen(function* () {
      const cluster = yield* Cluster.make({
        nodes: members,
        layer: (id) =>
          Layer.provideMerge(Replica.layer({ id, services, compactAfterLength: 1 }), MultiPaxos.layer({ id, members })),
      })
      const onAll = (act: (node: NodeId) => Effect.Effect<unknown, unknown>) =>
        Effect.orDie(Effect.forEach(members, act, { discard: true }))
      const leader = cluster.on(NodeId.make("a"))(ReplicatedLog.use(({ leader }) => leader))
      const group: Group = {
        killLeader: Effect.orDie(Effect.flatMap(leader, (node) => cluster.crash(Option.getOrThrow(node)))),
        killAll: onAll(cluster.crash),
        restartAll: Effect.andThen(onAll(cluster.crash), onAll(cluster.restart)),
      }
      yield* Effect.sleep("3 seconds")
      const world = { fork: Effect.runForkWith(yield* Effect.context<never>()), timers: yield* Timers }
      const client = ReplicatedClient.layer(members.map((node) => transport(cluster, node, world)), { timeout: 5000 })
      yield* Effect.gen(() => test(group)).pipe(Effect.timeout("10 minutes"), Effect.scoped, Effect.provide(client))
    }),
    seed,
  )

/** Builds a store of its own, as another process would. */
export const open = <Key, Store, Also, R>(
  key: Effect.Effect<Store, never, Key>,
  layer: Layer.Layer<Key | Also, never, R>,
) => Effect.flatMap(Layer.build(Layer.fresh(layer)), (context) => Effect.provideContext(key, context))
