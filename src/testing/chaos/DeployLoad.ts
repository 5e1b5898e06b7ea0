/**
 * Clients of the depot, whose nodes get other versions during the run.
 *
 * @module
 */
import { Effect, Fiber, Schedule } from "effect"
import { Customers } from "../deploys/Customers.ts"
import { onlyCluster, type Start, timeout } from "./Load.ts"
import { outcomeOf } from "./outcome.ts"
import * as Workers from "./Workers.ts"

/** Three slices, and two parts of a write set. */
const stock = { count: 1100, padding: 500 }

const holds = [
  "acknowledged calls took effect once and kept their results, and failed calls had no effect",
  "reads, index look-ups and watches agree with those calls",
]

/** Starts the clients and their watches. */
export const start: Start = Effect.fnUntraced(function* (options) {
  const { connect, limits, violated } = options
  const { all: urls, alone } = options.urlsOf(onlyCluster)
  const customers = new Customers(stock, { violated, reached: () => {} })
  const connected = Effect.provide(connect(urls, timeout), { local: true })
  const following = yield* Effect.forkScoped(connected(customers.follow))
  const act = Effect.map(Effect.exit(customers.act), (exit) => outcomeOf(exit, violated))
  const look = Effect.timeout(Effect.retry(customers.look, Schedule.spaced("200 millis")), limits.mostMs)
  return {
    ...yield* Workers.start(options, urls, alone, () => act),
    seen: () => customers.seen,
    judge: Effect.gen(function* () {
      yield* Fiber.interrupt(following)
      outcomeOf(yield* Effect.exit(connected(look)), violated)
      const violations = customers.verdict()
      return { holds: violations.length === 0 ? holds : [], violations, undecided: [] }
    }),
  }
})
