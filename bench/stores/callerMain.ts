/**
 * The process of an application that uses stores: `callerMain.ts BACKEND URL`. It reads orders, and prints figures.
 *
 * @module
 */
import process from "node:process"
import { createInterface } from "node:readline"
import { Effect, Exit, Logger, Schema, Scope } from "effect"
import { leaveAsyncContext } from "../../src/runtime/mod.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import { backends } from "./backends.ts"
import type { Operate } from "./operations.ts"
import { Backend, type Operation, Order } from "./orders.ts"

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

/** The store of the last order. It stays open until an order names another operation. */
let open: { readonly operation: Operation; readonly scope: Scope.Closeable; readonly operate: Operate } | undefined

/** Returns the figures, or `null` if Effect has no such store on this backend. */
const follow = Effect.fnUntraced(
  function* ({ callers, durationMs, operation }: Order) {
    const prepare = stores[operation]
    if (prepare === undefined) return null
    if (open?.operation !== operation) {
      if (open !== undefined) yield* Scope.close(open.scope, Exit.void)
      const scope = yield* Scope.make()
      open = { operation, scope, operate: yield* Scope.provide(prepare, scope) }
      yield* open.operate(operations++)
    }
    return yield* measure(open.operate, callers, durationMs)
  },
  Effect.timeout("2 minutes"),
  Effect.provideService(Logger.LogToStderr, true),
)

for await (const line of createInterface(process.stdin)) {
  console.log(JSON.stringify(await Effect.runPromise(follow(Schema.decodeSync(Schema.fromJsonString(Order))(line)))))
}
