/**
 * Finds the quick actors among many that have turned slow together.
 *
 * An actor may be expected to be slow only because others were. If it queued with them, it would wait for a run of each. So it
 * first gets a short try. A quick run ends within that, and a slow one queues for a full turn. If the others take seconds, a
 * request would time out in that queue. So it gets a second try, which is longer.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"
import { type Costs, type Named, slowMs, type Standing } from "./Costs.ts"

/** The time limit of a short try. */
export const shortTryMs = 10

/** The time limit of a second try, and the least that the others must take for it. */
const secondTryMs = 150
const minMsForSecondTry = 1000

const maxRemembered = 4096

/** After a stop, a leader must sort all due rows again. So only this many may fail their tries in a minute, of each standing. */
const maxFailedRows = 128
const minuteMs = 60_000

/** A try counts once for each so many rows that were sorted. Otherwise a large burst would spend its time on tries alone. */
const sortedPerTry = 256

const nameOf = ({ actor, procedure }: Named): string => `${procedure} ${actor}`

export class ShortTries {
  /** How many tries of an actor were stopped. */
  private readonly failed = new Recent<number>(maxRemembered)
  private readonly failedRows = new Map<Standing, { readonly untilMs: number; count: number }>()
  private readonly costs: Costs
  private readonly nowMs: () => number

  constructor(costs: Costs, nowMs: () => number) {
    this.costs = costs
    this.nowMs = nowMs
  }

  isNeeded(run: Runnable): boolean {
    const { costs } = this
    if (costs.of(run) < slowMs || costs.isKnownSlow(run) || run.limitMs === Infinity) return false
    if (costs.isUnstoppable(run)) return false
    if (this.hasFailed(run)) return this.getsSecondTry(run)
    return run.isDue !== true || this.failedRowsLike(run).count < maxFailedRows
  }

  /** The time limit of the try that it needs. */
  limitMsOf(run: Runnable): number {
    return Math.min(this.hasFailed(run) ? secondTryMs : shortTryMs, run.limitMs)
  }

  /** Whether its short try was stopped, and it has not run since. */
  hasFailed(run: Named): boolean {
    return !this.failed.isEmpty && this.failed.get(nameOf(run)) !== undefined
  }

  fail(run: Named, sortedRows: number): void {
    this.failed.set(nameOf(run), (this.failed.get(nameOf(run)) ?? 0) + 1)
    if (run.isDue) this.failedRowsLike(run).count += Math.max(1, sortedRows / sortedPerTry)
  }

  /** From now on the actor speaks for itself. */
  ran(run: Named): void {
    if (!this.failed.isEmpty) this.failed.delete(nameOf(run))
  }

  private getsSecondTry(run: Runnable): boolean {
    const { costs } = this
    const othersMs = Math.max(costs.of(run), costs.neededMs(run))
    return run.isDue !== true && this.failed.get(nameOf(run)) === 1 && othersMs >= minMsForSecondTry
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
