/**
 * Finds the quick actors among many that have turned slow together.
 *
 * An actor may be expected to be slow only because others were. If it queued with them, it would wait for a run of each. So it first
 * gets a *short try*: a turn that ends after a few milliseconds. A quick run is done by then, and a slow one queues for a full turn.
 *
 * @module
 */
import type { Runnable } from "../../machine/Runnable.ts"
import { Recent } from "../Recent.ts"
import { type Costs, type Named, slowMs } from "./Costs.ts"

/** The time limit of a short try. */
export const shortTryMs = 10

/** A short try would add too much to a shorter run. */
const minSuspectedMs = 2 * slowMs

const maxRemembered = 4096

const nameOf = ({ actor, procedure }: Named): string => `${procedure} ${actor}`

export class ShortTries {
  private readonly failed = new Recent<true>(maxRemembered)
  private readonly costs: Costs

  constructor(costs: Costs) {
    this.costs = costs
  }

  /** A burst of due rows may have a million new actors, and has a lane to itself. So those get no short tries. */
  isNeeded(runnable: Runnable): boolean {
    const { costs } = this
    if (costs.of(runnable) < minSuspectedMs || costs.isKnownSlow(runnable) || runnable.limitMs === Infinity) {
      return false
    }
    return !this.hasFailed(runnable) && !(runnable.isDue === true && costs.isNewInBurst(runnable))
  }

  /** Whether its short try was stopped, and it has not run since. */
  hasFailed(run: Named): boolean {
    return !this.failed.isEmpty && this.failed.get(nameOf(run)) !== undefined
  }

  fail(run: Named): void {
    this.failed.set(nameOf(run), true)
  }

  /** From now on the actor speaks for itself. */
  ran(run: Named): void {
    if (!this.failed.isEmpty) this.failed.delete(nameOf(run))
  }
}
