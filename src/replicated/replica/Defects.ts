/**
 * Reports bugs of services.
 *
 * @module
 */
import { Clock, Effect, FiberSet, Formatter, Metric, type Scope } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"

const counted = (where: string): Metric.Counter<number> =>
  Metric.counter("synod_service_defects_total", {
    description: "defects of services: calls that threw, suspended, or broke a rule",
    attributes: { where },
    incremental: true,
  })

/** Reports a defect, and what came of it. By default it changed nothing. */
export type Report = (where: string, defect: unknown, outcome?: string) => void

/** A client may call a procedure that throws in a loop, and choose its message. So each place has a budget of lines. */
const linesPerPeriod = 10
const periodMs = 1000

/** The defects of one place within one period. */
interface Period {
  readonly untilMs: number
  readonly logged: Set<string>
  leftOut: number
}

/** Counts each defect, and logs each message once per period while the budget lasts. Then says how many it left out. */
export const make: Effect.Effect<Report, never, Scope.Scope> = Effect.gen(function* () {
  const context = yield* Effect.context<never>()
  const clock = yield* Clock.Clock
  const run = Effect.runForkWith(context)
  const runScoped = yield* FiberSet.makeRuntime()
  const periods = new Map<string, Period>()
  const periodOf = (where: string, nowMs: number): Period => {
    const latest = periods.get(where)
    if (latest !== undefined && nowMs < latest.untilMs) return latest
    const period = { untilMs: nowMs + periodMs, logged: new Set<string>(), leftOut: 0 }
    periods.set(where, period)
    return period
  }
  return (where, defect, outcome = "which changed nothing") => {
    counted(where).updateUnsafe(1, context)
    const nowMs = monotonicMs(clock)
    const period = periodOf(where, nowMs)
    const message = defect instanceof Error ? defect.message : Formatter.format(defect)
    if (period.logged.size < linesPerPeriod && !period.logged.has(message)) {
      period.logged.add(message)
      // Loggers show a tagged error by its fields alone.
      const told = defect instanceof Error && "_tag" in defect && message !== "" ? `: ${message}` : ""
      run(Effect.logError(`a defect in ${where}, ${outcome}${told}`, defect))
    } else if (period.leftOut++ === 0) {
      const summary = Effect.suspend(() =>
        Effect.logWarning(`defects in ${where} that were not logged: ${period.leftOut}`)
      )
      runScoped(Effect.delay(summary, period.untilMs - nowMs))
    }
  }
})
