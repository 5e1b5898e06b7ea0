/**
 * A node that runs only a protocol, in its own process, with WebSockets and SQLite. The first member proposes the load that it
 * reads from standard input.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Effect, Layer, Logger, Redacted, Schema } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { WebSocketNetwork } from "../../src/network/websocket/mod.ts"
import type { LogProtocol } from "../../src/protocols/log/LogProtocol.ts"
import * as Paxos from "../../src/protocols/paxos/mod.ts"
import { leaveAsyncContext } from "../../src/runtime/AsyncContext.ts"
import { SqliteStorage } from "../../src/storage/sqlite/mod.ts"
import { startNode, untilLed } from "../cluster/log.ts"
import { logs } from "../cluster/protocols.ts"
import * as delayed from "./delayed.ts"
import { type Put, serveOrders } from "./orders.ts"
import { Bare } from "./Bare.ts"

const logOf = Effect.fnUntraced(function* (protocol: LogProtocol, self: NodeId, members: ReadonlyArray<NodeId>) {
  const log = yield* startNode(protocol, self, members)
  yield* untilLed(log, members)
  const put: Put = (key, value) => Effect.asVoid(log.propose([key, value]))
  return put
})

/** Each put has its own instance. */
const paxos = Effect.fnUntraced(function* (self: NodeId, members: ReadonlyArray<NodeId>) {
  const { propose } = yield* Paxos.make({ id: self, members, timeout: "1 minute" })
  let puts = 0
  const put: Put = (key, value) => Effect.suspend(() => Effect.asVoid(propose(`${++puts}`, [key, value])))
  return put
})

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
  const log = logs.find(({ name }) => name === protocol)
  yield* Effect.gen(function* () {
    yield* serveOrders({ put: yield* log === undefined ? paxos(self, members) : logOf(log.protocol, self, members) })
  }).pipe(Effect.provide(Layer.merge(Layer.provide(delayed.layer(delayMs), network), storage)))
})

leaveAsyncContext()
// Standard output is for the answers to orders.
main.pipe(Effect.scoped, Effect.provideService(Logger.LogToStderr, true), NodeRuntime.runMain)
