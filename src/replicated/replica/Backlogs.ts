/**
 * Warns of due rows that never end. The leader would add entries for them for ever.
 *
 * @module
 */
import { rowsPerBatch } from "../machine/DueWork.ts"
import type { Evaluator } from "../machine/Evaluator.ts"

/** A backlog may last so long, by the service's clock. */
const patienceMs = 60_000

/** The services that have more due rows than a batch may handle. */
export class Backlogs {
  /** When to warn of each; `Infinity` once that is done. */
  private readonly warnAtMs = new Map<string, number>()
  private readonly warn: (message: string) => void

  constructor(warn: (message: string) => void) {
    this.warn = warn
  }

  /** Call it after each batch that this node has evaluated. Warns once per backlog. */
  observe({ active, nowMs }: Evaluator): void {
    for (const { dueWork: { handledRows }, service: { name } } of active.services) {
      if (handledRows < rowsPerBatch) this.warnAtMs.delete(name)
      else this.continues(name, nowMs)
    }
  }

  private continues(name: string, nowMs: number): void {
    const atMs = this.warnAtMs.get(name) ?? nowMs + patienceMs
    this.warnAtMs.set(name, nowMs < atMs ? atMs : Infinity)
    if (nowMs < atMs) return
    this.warn(
      `service "${name}" has handled due rows for ${
        patienceMs / 1000
      } seconds without a break, and more are waiting. ` +
        "If its onDue makes rows due at a time that has passed, that never ends: choose a later time",
    )
  }
}
