/**
 * Sorts the runs that wait for a turn of their own into groups, and into lanes within those.
 *
 * @module
 */
import { crowdOf, type Runnable } from "../../machine/run/Runnable.ts"
import type { Costs, Named } from "./Costs.ts"
import type { ShortTries } from "./ShortTries.ts"
import { deposingMs, heldMs, togetherMs } from "./times.ts"

export class SlowLanes {
  /** The end of the slow run before a request first asked for a turn. It asks again after a short try. */
  private readonly cameAfterMs = new WeakMap<Named, number>()
  private readonly costs: Costs
  private readonly shortTries: ShortTries

  constructor(costs: Costs, shortTries: ShortTries) {
    this.costs = costs
    this.shortTries = shortTries
  }

  /** These groups share the time for slow runs equally. */
  groupOf(runnable: Runnable): string {
    const { costs, shortTries } = this
    if (costs.isKnownSlow(runnable)) {
      // A crowd of endless actors must not take the share of those whose runs end. Reads stay in one group, because
      // a healthy read also counts as stopped while another node runs it.
      if (runnable.isRead || costs.wasStoppedAfter(runnable) === 0) return crowdOf(runnable) + runnable.procedure
      return `stopped ${runnable.isDue ? "rows" : "calls"} ${runnable.procedure}`
    }
    const kind = shortTries.isNeeded(runnable) ? "short try" : "turn"
    const standing = costs.hasSlowSender(runnable) ? "of a slow sender" : costs.standingOf(runnable)
    return `${kind} ${standing} ${runnable.procedure}`
  }

  /**
   * A burst shares one lane, so it does not keep other work waiting. An actor that is only suspected of being slow may be
   * quick. So it shares a lane only with the suspects that have come at about the same time.
   */
  laneOf(runnable: Runnable, latestEndMs: number): string {
    const { actor, cohort, isDue, isRerun, sender } = runnable
    if (this.costs.isKnownSlow(runnable)) {
      // Reruns ask for their turn first. In one lane with the actor's other long reads, they would always win.
      if (isRerun) return `rerun ${actor}`
      return sender === undefined ? actor : `from ${sender}`
    }
    const group = this.groupOf(runnable)
    if (this.costs.hasSlowSender(runnable)) return `${group} from ${sender}`
    if (isDue) return `${group} due at ${Math.floor(Number(cohort) / togetherMs)}`
    if (!this.cameAfterMs.has(runnable)) this.cameAfterMs.set(runnable, latestEndMs)
    return `${group} of ${cohort} after ${this.cameAfterMs.get(runnable)}`
  }

  /** How long the next turn of a run is expected to take. */
  turnMsOf(runnable: Runnable): number {
    return this.shortTries.isNeeded(runnable) ? this.shortTries.limitMsOf(runnable) : this.costs.of(runnable)
  }

  /**
   * How long it may take. A run that seems brief is stopped if it is not. Any other may need as long as others of its procedure,
   * until it has ended for its actor. If none of those was so long, it may need its whole time limit.
   */
  likelyMsOf(runnable: Runnable): number {
    const { costs } = this
    const [ms, neededMs] = [this.turnMsOf(runnable), costs.neededMs(runnable)]
    if (ms < heldMs || this.isKnown(runnable)) return ms
    return neededMs <= Math.max(costs.wasStoppedAfter(runnable), ms / 2) ? runnable.limitMs : Math.max(ms, neededMs)
  }

  /**
   * The time with which a run may pass others. One that has had no more than a first try gets the benefit of the doubt, unless its
   * procedure has had long runs. Otherwise the lead would move while it waits, and each leader would begin with another first try.
   */
  passingMsOf(runnable: Runnable): number {
    const seenMs = Math.max(this.costs.wasStoppedAfter(runnable), this.costs.neededMs(runnable))
    return seenMs < deposingMs ? this.turnMsOf(runnable) : this.likelyMsOf(runnable)
  }

  /** Whether the latest run for this actor was slow, and has ended by itself. */
  isKnown(runnable: Runnable): boolean {
    return this.costs.isKnownSlow(runnable) && this.costs.wasStoppedAfter(runnable) === 0
  }

  /** Whether its turn is a short try, which the other messages of its sender have failed. */
  isTryOfBurst(runnable: Runnable): boolean {
    return this.shortTries.isNeeded(runnable) && this.costs.hasSlowSender(runnable)
  }

  /** A run has ended. If it comes again, as a live query does, it counts as new. */
  forget(runnable: Named): void {
    this.cameAfterMs.delete(runnable)
  }
}
