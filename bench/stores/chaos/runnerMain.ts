/**
 * The process of an application with an embedded node: `runnerMain.ts workflows`, or `runnerMain.ts shards`.
 *
 * @module
 */
import * as NodeClusterSocket from "@effect/platform-node-shared/NodeClusterSocket"
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Array as Arr, Console, Effect, Layer, Logger, Option, Schedule } from "effect"
import * as Cluster from "effect/cluster"
import { Rpc, RpcSerialization } from "effect/rpc"
import * as Synod from "../../../src/effect/mod.ts"
import { leaveAsyncContext } from "../../../src/runtime/mod.ts"
import { freePorts, hostname } from "../../live/ports.ts"
import { leaseMs, shards, Sighting } from "./Sighting.ts"
import { timedWorkflowLayer } from "./TimedWorkflow.ts"

const Witness = Cluster.Entity.make("Witness", [
  Rpc.make("Sign", { success: Sighting }).annotate(Cluster.ClusterSchema.Persisted, true),
])

const sighting = (what: Sighting["what"], shard: number, token: number): Sighting => ({
  what,
  pid: Deno.pid,
  shard,
  token,
  atMs: Date.now(),
})

const witnesses = Witness.toLayer(Effect.gen(function* () {
  const [token, { shardId }] = [yield* Synod.fencingToken, yield* Cluster.Entity.CurrentAddress]
  return { Sign: () => Effect.delay(Effect.sync(() => sighting("replied", shardId.id, token)), 200) }
}))

const tell = (seen: Sighting) => Console.log(JSON.stringify(seen))

const observe = Effect.gen(function* () {
  const [{ hasShardId }, tokens, witness] = [
    yield* Cluster.Sharding.Sharding,
    yield* Synod.FencingTokens,
    yield* Witness.client,
  ]
  for (const id of Arr.range(1, shards)) {
    const shard = Cluster.ShardId.make("default", id)
    const look = Effect.flatMap(
      tokens.of(shard),
      (token) => hasShardId(shard) ? tell(sighting("held", id, token)) : Effect.void,
    )
    const ask = Effect.exit(Effect.flatMap(Effect.suspend(() => witness(`${id}`).Sign()), tell))
    for (const task of [look, Effect.asVoid(ask)]) yield* Effect.forkScoped(Effect.repeat(task, Schedule.spaced(25)))
  }
})

const config = Layer.unwrap(Effect.map(freePorts(1), ([port = 0]) =>
  Cluster.ShardingConfig.layer({
    runnerAddress: Option.some(Cluster.RunnerAddress.make(hostname, port)),
    shardsPerGroup: shards,
    shardLockExpiration: leaseMs,
    refreshAssignmentsInterval: "1 second",
  })))

const ofShards = Layer.merge(witnesses, Layer.effectDiscard(observe)).pipe(
  Layer.provide(Cluster.SocketRunner.layer),
  Layer.provide([Synod.RunnerStorage.layer, Synod.MessageStorage.layer]),
  Layer.provide([NodeClusterSocket.layerSocketServer, NodeClusterSocket.layerClientProtocol]),
  Layer.provide([RpcSerialization.layerNdjson, Cluster.RunnerHealth.layerNoop, config]),
  Layer.orDie,
)

/** Prints `true` once it has started. */
const ofWorkflows = Layer.merge(
  Layer.provide(timedWorkflowLayer, Synod.WorkflowEngine.layer()),
  Layer.effectDiscard(Console.log("true")),
)

const application = Deno.args[0] === "shards" ? ofShards : ofWorkflows

leaveAsyncContext()
Layer.launch(Layer.provide(application, Synod.Group.layerEmbedded())).pipe(
  Effect.provideService(Logger.LogToStderr, true),
  NodeRuntime.runMain,
)
