/**
 * Sorts the runs that wait for a turn of their own into groups, and into lanes within those.
 *
 * @module
 */
import { crowdOf, type Runnable } from "../../machine/run/Runnable.ts"
import type { Costs, Named } from "./Costs.ts"
import { type ShortTries, shortTryMs } from "./ShortTries.ts"
import { briefMs, togetherMs } from "./times.ts"

/** A long run, and who has had a turn since. */
class SinceLongRun {
  readonly groups = new Set<string>()
  /** Only a run that has ended counts, since a first try may be stopped. */
  readonly actors = new Set<string>()
  /** The time of those turns. */
  usedMs = 0
  readonly longMs: number

  constructor(longMs: number) {
    this.longMs = longMs
  }
}

export class SlowLanes {
  /** The end of the slow run before a request first asked for a turn. It asks again after a short try. */
  private readonly cameAfterMs = new WeakMap<Named, number>()
  private since = new SinceLongRun(0)
  /** Whether a much longer run waits for the one that has the turn. */
  private isBeforeLonger = false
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
    return this.shortTries.isNeeded(runnable) ? shortTryMs : this.costs.of(runnable)
  }

  /**
   * Whether a run may pass a long one whose turn it is. Between two long runs, each group may do that once, with a run that is much
   * shorter than both. So may each further actor, while all that takes less time than either. Shares alone would let it wait for several: long runs move the lead, and each leader knows only what the
   * groups have used there.
   */
  mayPass(runnable: Runnable, long: Runnable): boolean {
    const { actors, groups, longMs, usedMs } = this.since
    const [ms, roomMs] = [this.likelyMsOf(runnable), Math.min(longMs, this.likelyMsOf(long))]
    if (2 * ms > roomMs) return false
    return !groups.has(this.groupOf(runnable)) || (!actors.has(runnable.actor) && usedMs + ms <= roomMs)
  }

  /** Notes that a run gets the turn, and which ones are next in their groups. */
  noteTurn(runnable: Runnable, heads: ReadonlyArray<Runnable>): void {
    const { since } = this
    since.groups.add(this.groupOf(runnable))
    since.usedMs += this.turnMsOf(runnable)
    this.isBeforeLonger = heads.some((other) => 2 * this.likelyMsOf(runnable) <= this.likelyMsOf(other))
  }

  /** Notes a slow run at any node. One that goes before a much longer one allows no further pass, and nor does a first try that was stopped. */
  noteRun({ actor }: Named, ms: number, hasEnded: boolean): void {
    if (hasEnded && this.since.usedMs < this.since.longMs) this.since.actors.add(actor)
    const isLong = ms >= (hasEnded ? briefMs : 2 * briefMs)
    if (isLong && !this.isBeforeLonger) this.since = new SinceLongRun(ms)
    this.isBeforeLonger = false
  }

  /** A run has ended. If it comes again, as a live query does, it counts as new. */
  forget(runnable: Named): void {
    this.cameAfterMs.delete(runnable)
  }

  /** Until a run has ended for its actor, it may need as long as others of its procedure. */
  private likelyMsOf(runnable: Runnable): number {
    const { costs, shortTries } = this
    const isKnown = costs.isKnownSlow(runnable) && costs.wasStoppedAfter(runnable) === 0
    const ms = this.turnMsOf(runnable)
    return isKnown || shortTries.isNeeded(runnable) ? ms : Math.max(ms, costs.neededMs(runnable))
  }
}
