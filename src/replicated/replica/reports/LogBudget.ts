/**
 * Keeps one bug from flooding a node's log. A client may call a procedure that throws in a loop, and choose its message. So each
 * topic has a budget of lines.
 *
 * @module
 */
import { Clock, Effect, FiberSet, type Scope } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"

/** Whether to log a message now. `topic` is a plural, such as "defects in Shop.Buy". `isWanted` has the last word. */
export type LogBudget = (topic: string, message: string, isWanted?: () => boolean) => boolean

const linesPerPeriod = 10
const periodMs = 1000

/** The lines of one topic within one period. */
interface Period {
  readonly untilMs: number
  readonly logged: Set<string>
  leftOut: number
}

/** It admits each message once per period while the budget lasts. Then it logs how many it has left out. */
export const makeLogBudget: Effect.Effect<LogBudget, never, Scope.Scope> = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const runScoped = yield* FiberSet.makeRuntime()
  const periods = new Map<string, Period>()
  const periodOf = (topic: string, nowMs: number): Period => {
    const latest = periods.get(topic)
    if (latest !== undefined && nowMs < latest.untilMs) return latest
    const period = { untilMs: nowMs + periodMs, logged: new Set<string>(), leftOut: 0 }
    periods.set(topic, period)
    return period
  }
  return (topic, message, isWanted = () => true) => {
    const nowMs = monotonicMs(clock)
    const period = periodOf(topic, nowMs)
    if (period.logged.size < linesPerPeriod && !period.logged.has(message) && isWanted()) {
      period.logged.add(message)
      return true
    }
    if (period.leftOut++ === 0) {
      const summary = Effect.suspend(() => Effect.logWarning(`${topic} that were not logged: ${period.leftOut}`))
      runScoped(Effect.delay(summary, period.untilMs - nowMs))
    }
    return false
  }
})
