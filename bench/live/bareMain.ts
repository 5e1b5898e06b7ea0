/**
 * A node that runs only a protocol, in its own process, with WebSockets and real disks. The first member proposes the load that it
 * reads from standard input.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Effect, Layer, Logger, Redacted, Schema } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { WebSocketNetwork } from "../../src/network/websocket/mod.ts"
import { leaveAsyncContext } from "../../src/runtime/AsyncContext.ts"
import { SqliteStorage } from "../../src/storage/sqlite/mod.ts"
import { startNode } from "../../src/testing/compare/cluster.ts"
import { protocols } from "../protocols.ts"
import { Bare } from "./Bare.ts"
import * as delayed from "./delayed.ts"
import { serveOrders } from "./orders.ts"

const main = Effect.gen(function* () {
  const settings = yield* Schema.decodeUnknownEffect(Schema.fromJsonString(Bare))(Deno.args[0])
  const { delayMs, directory, peers, port, protocol, self } = settings
  const members = Schema.decodeSync(Schema.Array(NodeId))(Object.keys(peers))
  const network = WebSocketNetwork.layer({
    self,
    peers,
    listen: { hostname: "127.0.0.1", port },
    cluster: "bench",
    secret: Redacted.make("known to all of this bench"),
  })
  const storage = SqliteStorage.layer({ directory, cluster: "bench", node: self, start: "new" })
  const titled = yield* Effect.fromNullishOr(protocols.find(({ name }) => name === protocol))
  yield* Effect.gen(function* () {
    const { commit, ready } = yield* startNode(titled.protocol, self, members)
    yield* ready
    yield* serveOrders({ put: (key, value) => Effect.suspend(() => commit([key, value])) })
  }).pipe(Effect.provide(Layer.merge(Layer.provide(delayed.layer(delayMs), network), storage)))
})

leaveAsyncContext()
// Standard output is for the answers to orders.
main.pipe(Effect.scoped, Effect.provideService(Logger.LogToStderr, true), NodeRuntime.runMain)
