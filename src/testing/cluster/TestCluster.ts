/**
 * A cluster for tests: the nodes that you deploy, on a network and on disks in memory.
 *
 * @module
 */
import { Context, Effect, Layer, References } from "effect"
import { unknownOptionIn } from "../../internal/options.ts"
import { NodeId } from "../../model/NodeId.ts"
import { make as makeClient, ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { Server } from "../../serve/mod.ts"
import { defaultName } from "../../serve/protocols.ts"
import type { Cluster } from "../simulation/mod.ts"
import * as Site from "./Site.ts"

/** What the nodes of a test cluster run. */
export interface TestClusterOptions extends Pick<Server.Options, "protocols" | "services" | "singletons"> {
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

const names: ReadonlyArray<TestNode> = ["a", "b", "c"]
const nodes = names.map((name) => NodeId.make(name))

/** In a test, a node that is crashed or restarted is no news. */
const references = Context.make(References.MinimumLogLevel, "Warn")

const make = Effect.fnUntraced(function* (given: TestClusterOptions) {
  const unknown = unknownOptionIn(given, ["services", "protocols", "protocol", "singletons"])
  if (unknown !== undefined) return yield* new Server.ServerFailed({ cause: new Error(unknown) })
  const { protocol = defaultName, ...options } = given
  let failure: Server.ServerFailed | undefined
  yield* Effect.addFinalizer(() => failure === undefined ? Effect.void : Effect.die(failure))
  const site = yield* Site.make({
    nodes,
    programOf: (node) => ({ ...options, node, settings: { members: Site.membersOf(nodes), protocol }, references }),
    onFailure: (_, { error, hadStarted }) => Effect.sync(() => void (hadStarted && (failure ??= error))),
  })
  yield* Effect.forEach(nodes, site.started).pipe(Effect.catchTag("NodeDown", Effect.die))
  // A new cluster needs all its founders once. Afterwards a test may crash any of them.
  yield* Effect.timeoutOption(site.until(() => nodes, Site.isFounded), "1 minute")
  return Context.make(ReplicatedClient, yield* makeClient(nodes.map(site.reach))).pipe(Context.add(TestCluster, {
    nodes: names,
    crash: (node) => site.crash(NodeId.make(node)),
    restart: (node) => Effect.andThen(site.restart(NodeId.make(node)), site.started(NodeId.make(node))),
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
