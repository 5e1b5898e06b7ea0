/**
 * Days of Effect Cluster: runners come and go, while the nodes of their group fail too.
 *
 * @module
 */
import { Effect, Layer, Option, Schedule, Schema } from "effect"
import {
  ClusterSchema,
  Entity,
  RunnerAddress,
  RunnerHealth,
  Runners,
  ShardId,
  Sharding,
  ShardingConfig,
} from "effect/cluster"
import { Rpc } from "effect/rpc"
import { fencingToken } from "../../../effect/cluster/FencingTokens.ts"
import * as MessageStorage from "../../../effect/cluster/MessageStorage.ts"
import * as RunnerStorage from "../../../effect/cluster/RunnerStorage.ts"
import { Shards } from "../../../services/stores/cluster/service.ts"
import { ofService } from "../../campaign/services/subject.ts"
import type { MakeWorkload } from "../../campaign/services/Workload.ts"
import type { Subject } from "../../campaign/Subject.ts"
import { factsOf, injectFault, spawn } from "./Process.ts"
import { moved, ofShards } from "./situations.ts"

/** Effect's own `Sharding` on the group. Runners have no connections to each other, so all messages go by the storage. */
export const runner = (host: string, config: Partial<ShardingConfig.ShardingConfig["Service"]>) =>
  Sharding.layer.pipe(
    Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
    Layer.provideMerge([RunnerStorage.layer, MessageStorage.layer]),
    Layer.provide(ShardingConfig.layer({ ...config, runnerAddress: Option.some(RunnerAddress.make(host, 1)) })),
  )

const leaseMs = 1500
const shardIds = [1, 2, 3, 4].map((id) => ShardId.make("default", id))
const config = {
  shardsPerGroup: shardIds.length,
  shardLockExpiration: leaseMs,
  refreshAssignmentsInterval: 300,
  entityMessagePollInterval: 300,
  entityTerminationTimeout: 300,
}

const Witness = Entity.make("Witness", [
  Rpc.make("Sign", { payload: { id: Schema.Int }, primaryKey: ({ id }) => `${id}`, success: Schema.String }),
]).annotateRpcs(ClusterSchema.Persisted, true)
  .annotateRpcs(ClusterSchema.Uninterruptible, true)
  .annotate(ClusterSchema.ClientTracingEnabled, false)

const workload: MakeWorkload = (stage) => {
  const note = factsOf(stage)
  /** The runners that have neither died nor stalled. One that has stalled cannot know what it has lost. */
  const awake = new Map<string, Sharding.Sharding["Service"]>()
  let [processes, requests] = [0, 0]

  const witness = (name: string) =>
    Witness.toLayer(Effect.gen(function* () {
      const [token, { shardId }] = [yield* fencingToken, yield* Entity.CurrentAddress]
      note(`the runner with token ${token} of shard ${shardId}`, name)
      if (token > 1) stage.situations.reached(moved)
      return { Sign: () => Effect.delay(Effect.succeed(name), 100) }
    }))

  const checkHolders = Effect.sync(() => {
    for (const shard of shardIds) {
      const holders = Array.from(awake).filter(([, sharding]) => sharding.hasShardId(shard)).map(([name]) => name)
      if (holders.length > 1) stage.violated(`${holders.join(" and ")} both hold shard ${shard}`)
    }
  })

  const ask = Effect.fnUntraced(function* (id: number) {
    note(`the reply to request ${id}`, yield* (yield* Witness.client)(`${id % 7}`).Sign({ id }))
  }, Effect.sandbox)

  const start = Effect.fnUntraced(function* (host: string) {
    const name = `${host}/${processes++}`
    const process = yield* spawn(Layer.provideMerge(witness(name), runner(host, config)))
    awake.set(name, yield* process.run(Sharding.Sharding))
    yield* Effect.addFinalizer(() => Effect.sync(() => awake.delete(name)))
    yield* Effect.forkScoped(Effect.repeat(checkHolders, Schedule.spaced(50)))
    return { name, process }
  })

  return {
    act: Effect.fnUntraced(function* (host) {
      const { name, process } = yield* start(host)
      yield* Effect.forkScoped(Effect.ignore(process.run(Effect.forever(Effect.suspend(() => ask(requests++))))))
      yield* Effect.sleep(leaseMs)
      yield* injectFault(process, leaseMs, (fault) => {
        stage.situations.reached(fault)
        if (fault !== "a runner that was cut off") awake.delete(name)
      })
    }),
    look: Effect.fnUntraced(function* (host) {
      const { process } = yield* start(host)
      const all = Array.from({ length: requests }, (_, id) => id)
      yield* process.run(Effect.forEach(all, (id) => ask(id), { concurrency: "unbounded" }))
    }),
    verdict: () => [],
  }
}

/**
 * Checks that no two runners hold one shard, that no two get one token, and that every request gets one reply in the end.
 * `service` can plant a bug.
 */
export const shards = (service: typeof Shards = Shards): Subject =>
  ofService(service, { workload, situations: ofShards, maxDrift: 0.1 })
