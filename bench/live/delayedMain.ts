/**
 * A node like that of `synod serve`, with the same settings from the environment, but with delays. The argument is the delay
 * of every datagram to another node, in milliseconds.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Effect, Layer, Logger, References, Schema } from "effect"
import { Server, ServerDisk, ServerNetwork } from "../../src/serve/mod.ts"
import { leaveAsyncContext } from "../../src/runtime/AsyncContext.ts"
import * as delayed from "./delayed.ts"

const networkOf = (delayMs: number) =>
  Layer.effect(
    ServerNetwork,
    Effect.map(ServerNetwork, ({ portsOf, ...network }) =>
      ServerNetwork.of({
        ...network,
        portsOf: (settings) =>
          Effect.map(
            portsOf(settings),
            (ports) => ({ ...ports, peers: Layer.provide(delayed.layer(delayMs), ports.peers) }),
          ),
      })),
  ).pipe(Layer.provide(ServerNetwork.layerWebSocket))

const main = Effect.gen(function* () {
  const delayMs = yield* Schema.decodeUnknownEffect(Schema.FiniteFromString)(Deno.args[0])
  const node = Server.layer({ settings: yield* Server.readSettings() })
  return yield* Layer.launch(Layer.provide(node, [networkOf(delayMs), ServerDisk.layerSqlite]))
})

leaveAsyncContext()
main.pipe(
  Effect.provideService(References.MinimumLogLevel, "Warn"),
  Effect.provideService(Logger.LogToStderr, true),
  NodeRuntime.runMain,
)
