/**
 * Remembers the runs of handlers that have spoiled an evaluation, mostly by not ending, so that a repeat dies at once.
 *
 * @module
 */
import { Duration } from "effect"
import type { Run } from "../../machine/Evaluator.ts"

/** The oldest are forgotten first. */
const maxRemembered = 1024

/** The same for each evaluation of one call, or of one due row. */
export const nameOf = ({ cause, where }: Run): string =>
  JSON.stringify(
    typeof cause === "object" && "session" in cause ? [where, cause.session, cause.request] : [where, cause],
  )

/** The defect of a handler that has exceeded its time limit. */
export const overrun = (limitMs: number): Error => {
  const limit = Duration.format(Duration.millis(limitMs))
  const defect = new Error(
    `it was stopped after ${limit}; look for an endless loop, or give the procedure a longer TimeLimit`,
  )
  // The stack would show only this file.
  defect.stack = String(defect)
  return defect
}

/** Defects, by the names of their runs. */
export class Overruns {
  private readonly defects = new Map<string, Error>()

  get isEmpty(): boolean {
    return this.defects.size === 0
  }

  get(name: string): Error | undefined {
    return this.defects.get(name)
  }

  add(name: string, defect: Error): Error {
    this.defects.set(name, defect)
    for (const oldest of this.defects.keys().take(Math.max(this.defects.size - maxRemembered, 0))) {
      this.defects.delete(oldest)
    }
    return defect
  }

  clear(): void {
    this.defects.clear()
  }
}
