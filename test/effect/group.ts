/** A simulated group of three nodes that runs the services of the stores. */
import { Effect, Equal, Layer, Logger, Metric, Option, References, type Scope } from "effect"
import { services } from "../../src/effect/mod.ts"
import { Timers } from "../../src/internal/time/Timers.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { ReplicatedLog } from "../../src/protocols/mod.ts"
import * as MultiPaxos from "../../src/protocols/multipaxos/mod.ts"
import { toCommand } from "../../src/replicated/machine/commands/packing.ts"
import { Rejected, Replica, ReplicatedClient } from "../../src/replicated/mod.ts"
import { codeOfRejection } from "../../src/replicated/wire/codes.ts"
import { transport } from "../../src/testing/cluster/Site.ts"
import { Cluster } from "../../src/testing/simulation/mod.ts"
import { batch } from "../replicated/Bench.ts"
import { live } from "../support/seeds.ts"

export interface Group {
  readonly killLeader: Effect.Effect<void>
  readonly killAll: Effect.Effect<void>
  /** Restarts all nodes from their snapshots and logs. */
  readonly restartAll: Effect.Effect<void>
  /** The warnings and errors that nodes and processes have logged. */
  readonly warnings: ReadonlyArray<string>
}

const members = ["a", "b", "c"].map((id) => NodeId.make(id))

/** Runs a test with a client of a new group, whose calls take no time. The test fails after ten virtual minutes. */
export const inGroup = (
  test: (group: Group) => Effect.gen.Return<void, unknown, ReplicatedClient | Scope.Scope>,
  seed = 1,
  options: { readonly mostBytes?: number } = {},
) =>
(): Effect.Effect<void> => {
  const warnings: Array<string> = []
  return live(
    Effect.gen(function* () {
      const cluster = yield* Cluster.make({
        nodes: members,
        layer: (id) =>
          Layer.provideMerge(
            Replica.layer({ id, services, compactAfterLength: 1, ...options }),
            MultiPaxos.layer({ id, members }),
          ),
      })
      const onAll = (act: (node: NodeId) => Effect.Effect<unknown, unknown>) =>
        Effect.orDie(Effect.forEach(members, act, { discard: true }))
      const leader = cluster.on(NodeId.make("a"))(ReplicatedLog.use(({ leader }) => leader))
      const group: Group = {
        killLeader: Effect.orDie(Effect.flatMap(leader, (node) => cluster.crash(Option.getOrThrow(node)))),
        killAll: onAll(cluster.crash),
        restartAll: Effect.andThen(onAll(cluster.crash), onAll(cluster.restart)),
        warnings,
      }
      yield* Effect.sleep("3 seconds")
      // Replicas without a host follow the latest rules only if their log already does.
      yield* cluster.on(Option.getOrThrow(yield* leader))(
        ReplicatedLog.use(({ propose }) => propose(toCommand(batch(0, [])))),
      )
      const world = { fork: Effect.runForkWith(yield* Effect.context<never>()), timers: yield* Timers }
      const client = ReplicatedClient.layer(members.map((node) => transport(cluster, node, world)), { timeout: 5000 })
      yield* Effect.gen(() => test(group)).pipe(Effect.timeout("10 minutes"), Effect.scoped, Effect.provide(client))
    }).pipe(
      Effect.provide(Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])),
      Effect.provideService(References.MinimumLogLevel, "Warn"),
    ),
    seed,
  )
}

/** The value of a counter that a handler has updated. */
export const counted = (name: string, attributes: Record<string, string> = {}): Effect.Effect<number> =>
  Effect.map(
    Metric.snapshot,
    (all) =>
      all.filter((series) => series.id === name && Equal.equals({ ...series.attributes }, attributes))
        .reduce((sum, series) => sum + (series.type === "Counter" ? Number(series.state.count) : 0), 0),
  )

/** Runs an effect with a client whose nodes refuse these procedures. */
export const refusing = (problem: string, ...procedures: ReadonlyArray<string>) =>
  Effect.updateService(ReplicatedClient, (client) => {
    const refuse = ({ procedure, service }: { readonly service: string; readonly procedure: string }) =>
      new Rejected({ service, procedure, problem, code: codeOfRejection({ _tag: "Invalid", problem }) })
    return {
      ...client,
      call: (asked) => procedures.includes(asked.procedure) ? refuse(asked) : client.call(asked),
      query: (asked, ...more) => procedures.includes(asked.procedure) ? refuse(asked) : client.query(asked, ...more),
    }
  })

/** Runs an effect with a client whose nodes lack these procedures, as those of an older version do. */
export const lacking = (...procedures: ReadonlyArray<string>) => refusing('it has no procedure "New"', ...procedures)

/** Builds a store of its own, as another process would. */
export const open = <Key, Store, Also, R>(
  key: Effect.Effect<Store, never, Key>,
  layer: Layer.Layer<Key | Also, never, R>,
) => Effect.flatMap(Layer.build(Layer.fresh(layer)), (context) => Effect.provideContext(key, context))
