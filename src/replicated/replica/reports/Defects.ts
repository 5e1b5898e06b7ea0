/**
 * Reports bugs of services: handlers that throw, and due rows that never end.
 *
 * @module
 */
import { Effect, Metric } from "effect"
import { logSafely } from "../../../internal/logging.ts"
import { textOfDefect, thrownWithoutMessage } from "../../../internal/messageOf.ts"
import { currentBlame, withBlame } from "../../../internal/strays/blame.ts"
import { safely } from "../../../internal/time/timeLimit.ts"
import { trimmed } from "../../../internal/trimmed.ts"
import { RowDefect } from "../../machine/due/DueWork.ts"
import type { Evaluator } from "../../machine/Evaluator.ts"
import { maxDueRowsPerBatch } from "../../machine/limits.ts"
import { shortenDefect } from "../../machine/run/longDefects.ts"
import type { ServiceInstance } from "../../machine/ServiceInstance.ts"
import type { FailedRows } from "./FailedRows.ts"
import type { LogBudget } from "./LogBudget.ts"

const counted = (where: string): Metric.Counter<number> =>
  Metric.counter("synod_service_defects_total", {
    description: "defects of services: calls that threw, suspended, or broke a rule",
    attributes: { where },
    incremental: true,
  })

/** Reports a defect, and what came of it. By default it changed nothing. */
export type Report = (where: string, defect: unknown, outcome?: string) => void

/** Counts each defect, and logs it if the budget of its place allows. */
export const make: (failedRows: FailedRows, admits: LogBudget) => Effect.Effect<Report> = Effect.fnUntraced(
  function* (failedRows, admits) {
    const context = yield* Effect.context<never>()
    const run = Effect.runForkWith(context)
    // With a series from the start, the sum of all rises at the first defect too.
    counted("").updateUnsafe(0, context)
    const report: Report = (where, thrown, outcome = "which changed nothing") => {
      if (RowDefect.is(thrown)) failedRows.note(thrown)
      const defect = shortenDefect(trimmed(thrown))
      counted(where).updateUnsafe(1, context)
      const message = textOfDefect(defect)
      if (!admits(`defects in ${where}`, message, () => !RowDefect.is(thrown) || failedRows.takeLine(thrown))) return
      // Loggers show a tagged error by its fields alone.
      const told = defect instanceof Error && "_tag" in defect ? `: ${message || thrownWithoutMessage}` : ""
      run(logSafely(Effect.logError(`a defect in ${where}, ${outcome}${told}`, defect)))
    }
    return (...reported) => safely(() => report(...reported))
  },
)

const escaped = "from which an error has escaped after its end; move promises and callbacks into a job"

const reportStray = (report: Report, places: ReadonlyArray<string>, error: unknown): void => {
  const distinct = new Set(places)
  const [first = "a handler"] = distinct
  if (distinct.size <= 1) report(first, error, escaped)
  else report("a handler", error, `one of ${[...distinct].join(", ")}, ${escaped}`)
}

/** Runs handlers, and reports the errors that escape from them later. A leader does it once per batch, which is much cheaper. */
export const contain = <A>(report: Report, places: () => ReadonlyArray<string>, run: () => A): A =>
  currentBlame() === undefined ? withBlame((error) => reportStray(report, places(), error), run) : run()

/** A backlog may last so long, by the service's clock. */
const warnAfterMs = 60_000

/** A leader does not evaluate the batch that asks for a hold, so two that it does may be this far apart. */
const maxUnseen = 2

const isAtLimit = ({ dueWork }: ServiceInstance): boolean => dueWork.handledRows >= maxDueRowsPerBatch

/** The services that have more due rows than a batch may handle. If that never ends, nor do the entries for them. */
export class Backlogs {
  /** When to warn of each; `Infinity` once that is done. */
  private readonly warnAtMs = new Map<string, number>()
  private batches = 0
  private readonly warn: (message: string) => void

  constructor(warn: (message: string) => void) {
    this.warn = warn
  }

  /** Call it after each batch that this node has evaluated. Warns once per backlog. */
  observe({ active, batches, nowMs }: Evaluator, isBehind = isAtLimit): void {
    // Another node has led meanwhile, and the backlogs may have ended.
    if (batches > this.batches + maxUnseen) this.warnAtMs.clear()
    this.batches = batches
    for (const service of active.services) {
      if (isBehind(service)) this.continues(service.service.name, nowMs)
      else this.warnAtMs.delete(service.service.name)
    }
  }

  private continues(name: string, nowMs: number): void {
    const atMs = this.warnAtMs.get(name) ?? nowMs + warnAfterMs
    this.warnAtMs.set(name, nowMs < atMs ? atMs : Infinity)
    if (nowMs < atMs) return
    this.warn(
      `service "${name}" has handled due rows for ${
        warnAfterMs / 1000
      } seconds without a break, and more are waiting. ` +
        "That never ends if its onDue makes rows due at a time that has passed, or if its actors keep sending each other messages",
    )
  }
}
