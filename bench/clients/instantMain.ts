/**
 * A node in its own process that answers every request at once, and does nothing else.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Console, Effect, Logger } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { make } from "../../src/replicated/server/mod.ts"
import { leaveAsyncContext } from "../../src/runtime/AsyncContext.ts"
import { instant } from "./instant.ts"

const main = Effect.gen(function* () {
  const limits = { framesPerSecond: 1_000_000 }
  const listen = { hostname: "127.0.0.1", port: 0 }
  const { url } = yield* make({ node: NodeId.make("a"), listen, limits })
  yield* Console.log(JSON.stringify(url))
  return yield* Effect.never
})

leaveAsyncContext()
main.pipe(
  Effect.scoped,
  Effect.provideService(Replica, instant),
  Effect.provideService(Logger.LogToStderr, true),
  NodeRuntime.runMain,
)
