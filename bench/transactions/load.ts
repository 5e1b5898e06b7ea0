/**
 * Clients that make transfers for a while, and the audit that follows.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import { accounts, type Banks, opening, type Transfer } from "./Banks.ts"
import type { Figures, Order } from "./orders.ts"

/** The banks do not hold what the acknowledged transfers have left in them. */
export class WrongTotals extends Schema.TaggedError<WrongTotals>()("WrongTotals", {
  expected: Schema.Array(Schema.Finite),
  found: Schema.Array(Schema.Finite),
}) {
  override get message(): string {
    return `the banks should hold ${this.expected.join(" and ")}, but they hold ${this.found.join(" and ")}`
  }
}

/** Returns a function that follows an order. It fails if a transfer fails, or if the totals are wrong afterwards. */
export const loadOn = ({ totals, transfer }: Banks): (order: Order) => Effect.Effect<Figures, unknown> => {
  let [turn, movedToTokyo] = [0, 0]

  /** Conflicting transfers share account 0. The others take the remaining accounts in turn, so they do not meet. */
  const draw = (conflictPercent: number): Transfer => ({
    account: Math.random() * 100 < conflictPercent ? 0 : 1 + turn++ % (accounts - 1),
    amount: (Math.random() < 0.5 ? -1 : 1) * (1 + Math.floor(Math.random() * 100)),
  })

  const audit = Effect.flatMap(totals, ({ paris, tokyo }) => {
    const expected = [accounts * opening - movedToTokyo, accounts * opening + movedToTokyo]
    return paris === expected[0] && tokyo === expected[1]
      ? Effect.void
      : new WrongTotals({ expected, found: [paris, tokyo] })
  })

  return Effect.fnUntraced(function* ({ clients, conflictPercent, durationMs }) {
    const [latency, startMs] = [Latency.make(), performance.now()]
    let attempts = 0
    const client = Effect.gen(function* () {
      do {
        const [drawn, sinceMs] = [draw(conflictPercent), performance.now()]
        const needed = yield* transfer(drawn)
        latency.record((performance.now() - sinceMs) * 1e6)
        attempts += needed
        movedToTokyo += drawn.amount
      } while (performance.now() < startMs + durationMs)
    })
    yield* Effect.replicateEffect(client, clients, { concurrency: "unbounded" })
    const seconds = (performance.now() - startMs) / 1000
    yield* audit
    const { count, p50Micros, p99Micros } = latency.summary()
    return {
      count,
      perSecond: count / seconds,
      p50Ms: p50Micros / 1000,
      p99Ms: p99Micros / 1000,
      attempts: attempts / count,
    }
  })
}
