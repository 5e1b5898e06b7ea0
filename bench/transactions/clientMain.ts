/**
 * The process that makes transfers: `clientMain.ts BACKEND PARIS TOKYO`. It reads orders, and prints figures.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import process from "node:process"
import { createInterface } from "node:readline"
import { Console, Effect, Logger, Schema, Stream } from "effect"
import { leaveAsyncContext } from "../../src/runtime/mod.ts"
import { loadOn } from "./load.ts"
import { Backend, Order, Ready } from "./orders.ts"
import { openPostgres, prepareBoth, prepareOne } from "./postgres.ts"
import { openSynod } from "./synod.ts"

const backends = {
  "synod": openSynod,
  "postgres-both": openPostgres(prepareBoth),
  "postgres-one": openPostgres(prepareOne),
} satisfies Record<Backend, unknown>

const Arguments = Schema.Tuple([Backend, Schema.String, Schema.String])

const say = (line: unknown) => Console.log(JSON.stringify(line))

const main = Effect.gen(function* () {
  const [backend, paris, tokyo] = yield* Schema.decodeUnknownEffect(Arguments)(Deno.args)
  const follow = loadOn(yield* Effect.timeout(backends[backend]({ paris, tokyo }), "2 minutes"))
  yield* say(Ready.literal)
  yield* Stream.runForEach(
    Stream.fromAsyncIterable(createInterface(process.stdin), (cause) => cause),
    Effect.fnUntraced(function* (line) {
      const order = yield* Schema.decodeEffect(Schema.fromJsonString(Order))(line)
      yield* say(yield* Effect.timeout(follow(order), order.durationMs + 120_000))
    }),
  )
})

leaveAsyncContext()
main.pipe(
  Effect.scoped,
  Effect.tapCause(Effect.logError),
  // Standard output is for the answers to orders.
  Effect.provideService(Logger.LogToStderr, true),
  NodeRuntime.runMain({ disableErrorReporting: true }),
)
