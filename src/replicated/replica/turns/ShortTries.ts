/**
 * Finds the quick actors among many that have turned slow together.
 *
 * An actor may be expected to be slow only because others were. If it queued with them, it would wait for a run of each. So it
 * first gets a short try. A quick run ends within that, and a slow one queues for a full turn.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"
import { type Costs, type Named, slowMs, type Standing } from "./Costs.ts"

/** The time limit of a short try. */
export const shortTryMs = 10

const maxRemembered = 4096

/** After a stop, a leader must sort all due rows again. So only this many may fail their tries in a minute, of each standing. */
const maxFailedRows = 128
const minuteMs = 60_000

/** A try counts once for each so many rows that were sorted. Otherwise a large burst would spend its time on tries alone. */
const sortedPerTry = 256

const nameOf = ({ actor, procedure }: Named): string => `${procedure} ${actor}`

export class ShortTries {
  private readonly failed = new Recent<true>(maxRemembered)
  private readonly failedRows = new Map<Standing, { readonly untilMs: number; count: number }>()
  private readonly costs: Costs
  private readonly nowMs: () => number

  constructor(costs: Costs, nowMs: () => number) {
    this.costs = costs
    this.nowMs = nowMs
  }

  isNeeded(run: Runnable): boolean {
    const { costs } = this
    if (costs.of(run) < slowMs || costs.isKnownSlow(run) || run.limitMs === Infinity || this.hasFailed(run)) {
      return false
    }
    if (costs.isUnstoppable(run)) return false
    return run.isDue !== true || this.failedRowsLike(run).count < maxFailedRows
  }

  /** Whether its short try was stopped, and it has not run since. */
  hasFailed(run: Named): boolean {
    return !this.failed.isEmpty && this.failed.get(nameOf(run)) !== undefined
  }

  fail(run: Named, sortedRows: number): void {
    this.failed.set(nameOf(run), true)
    if (run.isDue) this.failedRowsLike(run).count += Math.max(1, sortedRows / sortedPerTry)
  }

  /** From now on the actor speaks for itself. */
  ran(run: Named): void {
    if (!this.failed.isEmpty) this.failed.delete(nameOf(run))
  }

  private failedRowsLike(run: Named): { count: number } {
    const standing = this.costs.standingOf(run)
    const last = this.failedRows.get(standing)
    if (last !== undefined && this.nowMs() < last.untilMs) return last
    const fresh = { untilMs: this.nowMs() + minuteMs, count: 0 }
    this.failedRows.set(standing, fresh)
    return fresh
  }
}
