/**
 * The process of an application that uses stores: `callerMain.ts BACKEND URL`. It reads orders, and prints figures.
 *
 * @module
 */
import process from "node:process"
import { createInterface } from "node:readline"
import { Effect, Logger, Schema } from "effect"
import { leaveAsyncContext } from "../../src/runtime/mod.ts"
import * as Latency from "../harness/Latency.ts"
import { backends } from "./backends.ts"
import type { Operate } from "./operations.ts"
import { Backend, Order } from "./orders.ts"

leaveAsyncContext()
const [backend, url] = Schema.decodeUnknownSync(Schema.Tuple([Backend, Schema.String]))(Deno.args)
const stores = backends[backend](url)
let operations = 0

/** Each caller makes one operation after another. The time counts until the last one has ended. */
const measure = Effect.fnUntraced(function* (operate: Operate, callers: number, durationMs: number) {
  const [latency, startMs] = [Latency.make(), performance.now()]
  const caller = Effect.gen(function* () {
    for (let sinceMs = performance.now(); sinceMs < startMs + durationMs; sinceMs = performance.now()) {
      yield* operate(operations++)
      latency.record((performance.now() - sinceMs) * 1e6)
    }
  })
  yield* Effect.replicateEffect(caller, callers, { concurrency: "unbounded" })
  const { count, p99Micros } = latency.summary()
  return { perSecond: count / (performance.now() - startMs) * 1000, p99Ms: p99Micros / 1000 }
})

const follow = Effect.fnUntraced(
  function* ({ callers, durationMs, operation }: Order) {
    const prepare = stores[operation]
    if (prepare === undefined) return []
    const operate = yield* prepare
    yield* operate(operations++)
    // Three nodes and a client take several seconds to compile their code on two cores.
    yield* measure(operate, 16, 7 * durationMs)
    return yield* Effect.forEach(callers, (count) => measure(operate, count, durationMs))
  },
  Effect.scoped,
  Effect.timeout("2 minutes"),
  Effect.provideService(Logger.LogToStderr, true),
)

for await (const line of createInterface(process.stdin)) {
  console.log(JSON.stringify(await Effect.runPromise(follow(Schema.decodeSync(Schema.fromJsonString(Order))(line)))))
}
