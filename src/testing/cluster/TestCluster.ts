/**
 * A cluster for tests: the nodes that you deploy, on a network and on disks in memory.
 *
 * @module
 */
import { Context, Deferred, Effect, Layer, References } from "effect"
import { unknownOptionIn } from "../../internal/options.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { Membership } from "../../model/Membership.ts"
import { NodeId } from "../../model/NodeId.ts"
import { make as makeClient, ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Replica } from "../../replicated/mod.ts"
import { Server } from "../../serve/mod.ts"
import { defaultName } from "../../serve/protocols.ts"
import { Cluster } from "../simulation/mod.ts"
import * as Disk from "./disk.ts"
import * as Machine from "./machine.ts"
import { transport } from "./transport.ts"

/** What the nodes of a test cluster run. */
export interface TestClusterOptions extends Pick<Server.Options, "protocols" | "services"> {
  /** The name of the protocol by which they agree. Default: "multi-paxos". */
  readonly protocol?: string
}

/** The name of a node of a test cluster. */
export type TestNode = "a" | "b" | "c"

/** The faults that a test can cause. */
export interface TestClusterService {
  readonly nodes: ReadonlyArray<TestNode>
  /** Kills a node. It loses everything that it has not synced. */
  readonly crash: (node: TestNode) => Effect.Effect<void>
  /** Starts a node from its disk, after killing it if it runs. */
  readonly restart: (node: TestNode) => Effect.Effect<void, Server.ServerFailed | Cluster.NodeDown>
}

type Machines = Cluster.Cluster<Replica, Server.ServerFailed>

const names: ReadonlyArray<TestNode> = ["a", "b", "c"]
const nodes = names.map((name) => NodeId.make(name))

/** Each node's host has the node's name. A disk in memory takes `new` at every start. */
const common = {
  members: nodes.map((node) => `${node}=${node}:1:2`).join(),
  secret: "unused",
  directory: "unused",
  disk: "new",
}
const nodeAt = (address: string): NodeId => NodeId.make(address.replace(/:\d+$/, ""))

const make = Effect.fnUntraced(function* (given: TestClusterOptions) {
  const unknown = unknownOptionIn(given, ["services", "protocols", "protocol"])
  if (unknown !== undefined) return yield* new Server.ServerFailed({ cause: new Error(unknown) })
  const { protocol = defaultName, ...options } = given
  const world = { fork: Effect.runForkWith(yield* Effect.context<never>()), timers: yield* Timers }
  // Nodes connect to each other before all of them have started.
  const started = yield* Deferred.make<Machines>()
  const on: Machines["on"] = (node) => (effect) => Effect.flatMap(Deferred.await(started), ({ on }) => on(node)(effect))
  const reach = (address: string) => transport({ on }, nodeAt(address), world)
  const memberships = new Map<NodeId, Membership>()
  let failure: Server.ServerFailed | undefined
  yield* Effect.addFinalizer(() => failure === undefined ? Effect.void : Effect.die(failure))
  const onFailure = (error: Server.ServerFailed) => Effect.sync(() => void (failure ??= error))
  const machines = yield* Cluster.make({
    nodes,
    layer: (node) =>
      Machine.layer({ ...options, settings: { ...common, node, protocol }, onFailure }, reach).pipe(
        Layer.provide([Disk.layer(node, memberships), Layer.succeed(References.MinimumLogLevel, "Warn")]),
      ),
  }).pipe(Effect.catchTag("NodeDown", Effect.die))
  yield* Deferred.succeed(started, machines)
  return Context.make(ReplicatedClient, yield* makeClient(nodes.map(reach))).pipe(Context.add(TestCluster, {
    nodes: names,
    crash: (node) => machines.crash(NodeId.make(node)),
    restart: (node) => machines.restart(NodeId.make(node)),
  }))
})

const TestClusterBase: Context.ServiceClass<TestCluster, "@synod/synod/testing/TestCluster", TestClusterService> =
  Context.Service<TestCluster, TestClusterService>()("@synod/synod/testing/TestCluster")

/** Three nodes in this process. */
export class TestCluster extends TestClusterBase {
  /**
   * Starts the nodes, and provides a client that follows their restarts. Inside `Simulation.run`, they run in virtual
   * time. If a node fails by itself, the layer dies with that error when its scope closes.
   */
  static readonly layer = (
    options: TestClusterOptions = {},
  ): Layer.Layer<TestCluster | ReplicatedClient, Server.ServerFailed> => Layer.effectContext(make(options))
}
