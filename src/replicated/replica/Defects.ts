/**
 * Reports bugs of services.
 *
 * @module
 */
import { Effect, Metric } from "effect"
import * as ThrottledLog from "../../internal/time/ThrottledLog.ts"

const counted = (where: string): Metric.Counter<number> =>
  Metric.counter("synod_service_defects_total", {
    description: "defects of services: calls that threw, suspended, or broke a rule",
    attributes: { where },
    incremental: true,
  })

/** Reports a defect, and what came of it. By default it changed nothing. */
export type Report = (where: string, defect: unknown, outcome?: string) => void

/** Counts each defect, and logs at most one per second from each place: a client may call a procedure that throws in a loop. */
export const make: Effect.Effect<Report> = Effect.gen(function* () {
  const context = yield* Effect.context<never>()
  const log = yield* ThrottledLog.make
  return (where, defect, outcome = "which changed nothing") => {
    counted(where).updateUnsafe(1, context)
    log(where, Effect.logError(`a defect in ${where}, ${outcome}`, defect))
  }
})
