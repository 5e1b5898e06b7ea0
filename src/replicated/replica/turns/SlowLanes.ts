/**
 * Sorts the runs that wait for a turn of their own into groups, and into lanes within those.
 *
 * @module
 */
import { crowdOf, type Runnable } from "../../machine/run/Runnable.ts"
import type { Costs, Named } from "./Costs.ts"
import { type ShortTries, shortTryMs } from "./ShortTries.ts"
import { briefMs, heldMs, togetherMs } from "./times.ts"

/** The latest long run at any node, and the groups that have had a turn since. */
interface LongRun {
  readonly ms: number
  readonly endMs: number
  readonly groups: Set<string>
}

export class SlowLanes {
  /** The end of the slow run before a request first asked for a turn. It asks again after a short try. */
  private readonly cameAfterMs = new WeakMap<Named, number>()
  private latestLong: LongRun = { ms: 0, endMs: -Infinity, groups: new Set() }
  private readonly costs: Costs
  private readonly shortTries: ShortTries
  private readonly nowMs: () => number

  constructor(costs: Costs, shortTries: ShortTries, nowMs: () => number) {
    this.nowMs = nowMs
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
   * Whether a run may pass a long one whose turn it is. It may if it is owed a turn, and each group may in any case, once between
   * two long runs that are both much longer. Shares alone would let it wait for several: long runs move the lead, and each leader knows only what the
   * groups have used there.
   */
  mayPass(runnable: Runnable, long: Runnable): boolean {
    const roomMs = Math.min(this.latestLong.ms, this.likelyMsOf(long))
    if (this.isOwedTurn(runnable, roomMs)) return true
    return !this.latestLong.groups.has(this.groupOf(runnable)) && 2 * this.likelyMsOf(runnable) <= roomMs
  }

  /** After a long run, much shorter ones are owed as much time. */
  isOwedTurn(runnable: Runnable, roomMs: number = this.latestLong.ms): boolean {
    const ms = this.likelyMsOf(runnable)
    return 2 * ms <= roomMs && this.nowMs() + ms <= this.latestLong.endMs + roomMs
  }

  noteTurn(runnable: Runnable): void {
    this.latestLong.groups.add(this.groupOf(runnable))
  }

  /** Notes a slow run at any node. One that was owed its turn does not count as long, and nor does a first try that was stopped. */
  noteRun(ms: number, hasEnded: boolean): void {
    const { latestLong: latest } = this
    const wasOwed = 2 * ms <= latest.ms && this.nowMs() - ms < latest.endMs + latest.ms
    const isLong = ms >= (hasEnded ? briefMs : 2 * briefMs) && !wasOwed
    if (isLong) this.latestLong = { ms, endMs: this.nowMs(), groups: new Set() }
  }

  /** A run has ended. If it comes again, as a live query does, it counts as new. */
  forget(runnable: Named): void {
    this.cameAfterMs.delete(runnable)
  }

  /** Until a run has ended for its actor, it may need as long as others of its procedure. But one that seems brief is stopped if it is not. */
  private likelyMsOf(runnable: Runnable): number {
    const { costs } = this
    const isKnown = costs.isKnownSlow(runnable) && costs.wasStoppedAfter(runnable) === 0
    const ms = this.turnMsOf(runnable)
    return isKnown || ms < heldMs ? ms : Math.max(ms, costs.neededMs(runnable))
  }
}
