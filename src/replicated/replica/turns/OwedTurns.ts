/**
 * Chooses among long runs, and lets much shorter ones pass them.
 *
 * Shares alone would let some wait for ever: long runs move the lead, and each leader knows only what was used there. But every
 * node hears of every long run. So these rules rest on what others are owed after one.
 *
 * @module
 */
import type { Runnable } from "../../machine/run/Runnable.ts"
import type { Named } from "./Costs.ts"
import { sizeOf } from "./FairQueue.ts"
import type { SlowLanes } from "./SlowLanes.ts"
import { briefMs, deposingMs, heldMs, isMuchShorter, settlingMsAfter } from "./times.ts"

interface Ended {
  readonly actor: string
  readonly ms: number
  readonly endMs: number
}

/** A long run at any node, and the groups that have had a turn since. */
interface LongRun extends Ended {
  readonly served: Set<string>
}

/** Runs of one procedure and size. Its requests reach a new leader before its due rows do, so those count apart. */
const kindOf = ({ isDue, procedure }: Named, ms: number): string =>
  `${sizeOf(ms)} ${isDue === true ? "due" : "asked"} ${procedure}`

export class OwedTurns {
  /** The latest long run of each size. Each is much shorter than those before it. */
  private runs: ReadonlyArray<LongRun> = []
  /** The latest long run of each kind. */
  private readonly ofKinds = new Map<string, Ended>()
  /** The actors that have waited for a long read at another node, and the likely times of their runs. */
  private deferred = new Map<string, number>()
  private readonly lanes: SlowLanes
  private readonly nowMs: () => number

  constructor(lanes: SlowLanes, nowMs: () => number) {
    this.lanes = lanes
    this.nowMs = nowMs
  }

  /** The run that gets the turn of `next`. `heads` are next in their groups, and `isLong` says which are long and could begin. */
  choose(next: Runnable, heads: ReadonlyArray<Runnable>, isLong: (runnable: Runnable) => boolean): Runnable {
    if (!isLong(next)) return next
    let chosen = heads.filter(isLong).reduce((best, other) => this.hasWaitedLonger(other, best) ? other : best, next)
    for (const left = new Set(heads); isLong(chosen);) {
      left.delete(chosen)
      const passing = left.values().find((one) => this.mayPass(one, chosen))
      if (passing === undefined) break
      chosen = passing
    }
    return chosen
  }

  /**
   * Whether a write need not wait for a long read at another node. Readers ask again after any long write. So one that has waited,
   * and has then let a much shorter one go first, does not wait again.
   */
  mayOverlapRead(runnable: Runnable): boolean {
    return this.deferred.has(runnable.actor) || this.isOwedTime(this.lanes.passingMsOf(runnable), Infinity)
  }

  noteDeferred(runs: ReadonlyArray<Runnable>): void {
    if (runs.length > 0) this.deferred = new Map(runs.map((run) => [run.actor, this.lanes.likelyMsOf(run)]))
  }

  /** Notes a turn at this node. It counts for its kind even if its run is stopped early. */
  noteTurn(runnable: Runnable): void {
    const { deferred, lanes } = this
    const ms = lanes.likelyMsOf(runnable)
    for (const { served } of this.runs) served.add(lanes.groupOf(runnable))
    if (ms >= briefMs) {
      this.ofKinds.set(kindOf(runnable, ms), { actor: runnable.actor, ms: briefMs, endMs: this.nowMs() })
    }
    if (deferred.delete(runnable.actor) && !deferred.values().some((other) => isMuchShorter(ms, other))) {
      deferred.clear()
    }
  }

  /** Notes a slow run at any node. A first try that was stopped does not count as long. */
  noteRun(run: Named, ms: number, hasEnded: boolean): void {
    if (ms < (hasEnded ? briefMs : deposingMs)) return
    const ended = { actor: run.actor, ms, endMs: this.nowMs() }
    this.ofKinds.set(kindOf(run, ms), ended)
    this.runs = [...this.runs.filter((earlier) => isMuchShorter(ms, earlier.ms)), { ...ended, served: new Set() }]
  }

  /**
   * Kinds of long runs take turns. One goes before another that has run since, once it has rested for as long as it ran. Within a
   * kind, any actor goes before the one that has run last.
   */
  private hasWaitedLonger(runnable: Runnable, than: Runnable): boolean {
    const [own, other] = [runnable, than].map((run) => this.ofKinds.get(kindOf(run, this.lanes.likelyMsOf(run))))
    if (own === undefined || other === undefined) return other !== undefined
    if (own === other) return than.actor === own.actor && runnable.actor !== own.actor
    return own.endMs < other.endMs && own.endMs + own.ms <= this.nowMs()
  }

  private mayPass(runnable: Runnable, other: Runnable): boolean {
    const { lanes } = this
    const [ms, otherMs] = [lanes.passingMsOf(runnable), lanes.likelyMsOf(other)]
    if (!isMuchShorter(ms, otherMs)) return false
    // Two runs of which little is known keep their order.
    if (lanes.passingMsOf(other) < otherMs && ms >= heldMs && !lanes.isKnown(runnable)) return false
    // A node that runs a long write gives up its claim to a long read.
    if (other.isRead === true && runnable.isRead !== true && ms >= deposingMs) return false
    return this.isOwedTurn(ms, lanes.groupOf(runnable)) ||
      (!lanes.isTryOfBurst(runnable) && this.isOwedTime(ms, otherMs))
  }

  /** After a long run, each group of much shorter ones is owed a turn. */
  private isOwedTurn(ms: number, group: string): boolean {
    return this.runs.some((run) => isMuchShorter(ms, run.ms) && !run.served.has(group))
  }

  /** Together they are owed as much time as it has taken, up to a maximum. */
  private isOwedTime(ms: number, maxMs: number): boolean {
    const untilMs = this.nowMs() + ms
    return this.runs.some((run) =>
      isMuchShorter(ms, run.ms) && untilMs <= run.endMs + settlingMsAfter(run.ms) + Math.min(run.ms, maxMs)
    )
  }
}
