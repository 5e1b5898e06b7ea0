/** A client whose only address is that of a balancer, in front of nodes that may lie. */
import { expect, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { ReplicatedClient, type Transport } from "../../../src/replicated/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import * as Keys from "../../../src/testing/cluster/keys.ts"
import { a, b, inCluster, nodes, type ScriptedCluster } from "./ScriptedCluster.ts"

type Forward = (cluster: ScriptedCluster, to: NodeId) => Transport["connect"]

const honest: Forward = (cluster, to) => cluster.reach(to).connect
const swallows: Forward = (cluster, to) => (listener) => honest(cluster, to)({ ...listener, responded: () => {} })

/** Writes and watches. `choose` gives the forwarder of each connection. */
const expectService = Effect.fnUntraced(function* (cluster: ScriptedCluster, choose: (turn: number) => Forward) {
  let turn = 0
  const forwardedTo = (node: NodeId): Transport => ({
    address: `balancer?node=${node}`,
    connect: (listener) => choose(turn++)(cluster, node)(listener),
  })
  const client = yield* Keys.clientOf(nodes)([{ ...cluster.reach(b), forwardedTo }])
  yield* Effect.gen(function* () {
    expect(yield* (yield* KeyValue.client).Put({ key: "k", value: "v" })).toEqual({ revision: 1 })
    expect(yield* Stream.runCollect(Stream.take(KeyValue.watch({ from: 1 }), 1))).toMatchObject([{ index: 1 }])
  }).pipe(Effect.provideService(ReplicatedClient, client))
})

it.effect.each<readonly [string, Forward]>([
  ["hangs", () => () => () => {}],
  ["refuses", () => ({ lost }) => (lost("refused"), () => {})],
  ["swallows the answers", swallows],
  ["answers under the names of the others", (cluster, to) => cluster.reach(a, to).connect],
  ["answers under its own name", (cluster) => cluster.reach(a).connect],
])(
  "it gets past a forwarder that has all its first connections, and %s",
  ([, faulty]) =>
    inCluster(function* (cluster) {
      yield* expectService(cluster, (turn) => turn < nodes.length ? faulty : honest)
    }),
)

it.effect.each([0, 1])(
  "it does not stay in step with a round robin over two nodes, from turn %i",
  (first) =>
    inCluster(function* (cluster) {
      cluster.says = (node, response) => node === a ? [] : [response]
      yield* expectService(cluster, (turn) => turn % 2 === first ? swallows : honest)
    }),
)
