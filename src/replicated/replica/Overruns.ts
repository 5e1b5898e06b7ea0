/**
 * Remembers the runs of handlers that have spoiled an evaluation, mostly by not ending, so that a repeat dies at once.
 *
 * @module
 */
import { Duration } from "effect"
import type { Call } from "../machine/Batch.ts"
import type { Run } from "../machine/Evaluator.ts"
import { maxOverruns } from "./limits.ts"
import { Recent } from "./Recent.ts"

/** How long all due rows of a handler wait after one has spoiled an evaluation. Each could stop the cluster for its time limit. */
const restMs = 60_000

type Named = Pick<Run, "cause" | "where">

const isCall = (cause: Run["cause"]): cause is Call => typeof cause === "object" && "session" in cause

/** A name that all evaluations of one call, or of one due row, share. */
const nameOf = ({ cause, where }: Named): string =>
  JSON.stringify(isCall(cause) ? [where, cause.session, cause.request] : [where, cause])

/** The defect of a handler that has exceeded its time limit. */
export const overrun = (limitMs: number): Error => {
  const limit = Duration.format(Duration.millis(limitMs))
  const defect = new Error(
    `it was stopped after ${limit}; look for an endless loop, read large ranges in pages, or give the procedure a longer TimeLimit`,
  )
  // The stack would show only this file.
  defect.stack = String(defect)
  return defect
}

/** The runs of handlers that a leader does not try again. They fail at once, with the defect of their first try. */
export class Quarantine {
  private readonly runs = new Recent<Error>(maxOverruns)
  private readonly restingUntilMs = new Map<string, number>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  defectOf(run: Named): Error | undefined {
    if (this.runs.isEmpty) return undefined
    const untilMs = this.restingUntilMs.get(run.where)
    const rests = untilMs !== undefined && this.nowMs() < untilMs
    return this.runs.get(nameOf(run)) ??
      (rests ? new Error("it was stopped for another row, and does not run for a minute") : undefined)
  }

  add(run: Named, defect: Error): void {
    this.runs.set(nameOf(run), defect)
    if (!isCall(run.cause)) this.restingUntilMs.set(run.where, this.nowMs() + restMs)
  }
}
