/** One of three runners of Effect Cluster, with an entity, a singleton and a cron job. They need no database. */
import * as NodeClusterSocket from "@effect/platform-node-shared/NodeClusterSocket"
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Console, Cron, Effect, Layer } from "effect"
import {
  ClusterCron,
  ClusterSchema,
  Entity,
  RunnerHealth,
  ShardingConfig,
  Singleton,
  SocketRunner,
} from "effect/cluster"
import { Rpc, RpcSerialization } from "effect/rpc"
import * as Synod from "@synod/synod/effect"

const Bell = Entity.make("Bell", [Rpc.make("Ring").annotate(ClusterSchema.Persisted, true)])

const Town = Layer.mergeAll(
  Bell.toLayer(
    Effect.map(Synod.fencingToken, (token) => ({ Ring: () => Console.log(`the bell rings with token ${token}`) })),
  ),
  Singleton.make("mayor", Console.log("the mayor lives here")),
  ClusterCron.make({
    name: "every second",
    cron: Cron.parseUnsafe("* * * * * *"),
    execute: Effect.flatMap(Bell.client, (bell) => bell("tower").Ring()),
  }),
)

const Runner = SocketRunner.layer.pipe(
  Layer.provideMerge([Synod.RunnerStorage.layer, Synod.MessageStorage.layer]),
  Layer.provide(Synod.Group.layerEmbedded()),
  Layer.provide([NodeClusterSocket.layerSocketServer, NodeClusterSocket.layerClientProtocol]),
  Layer.provide([RpcSerialization.layerNdjson, RunnerHealth.layerNoop]),
  Layer.provide(ShardingConfig.layerFromEnv({
    shardLockExpiration: "6 seconds",
    refreshAssignmentsInterval: "1 second",
    entityMessagePollInterval: "500 millis",
  })),
)

NodeRuntime.runMain(Layer.launch(Layer.provide(Town, Runner)))
