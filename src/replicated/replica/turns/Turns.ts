/**
 * Decides when a node runs what. A node has one thread, and cannot interrupt a handler and go on with it later. So the best
 * that it can do for others is this: they wait for the one run that is under way, and never for a second.
 *
 * **Quick work** runs in slices, and has a class. After a full slice a class rests briefly, so that the node reads its sockets
 * and the other classes have a slice too. While others are active, a class gets only its share of the time.
 *
 * **A slow run** waits for a turn of its own, whatever its class. The next turn begins when the quick work that has piled up
 * is done. If that never ends, the pause is as long as the run that follows, so slow runs get half of the time.
 * A shorter run may use that pause if it ends in time, like a backfilled job in a batch scheduler.
 *
 * @module
 */
import { Number as Num, Record } from "effect"
import { violated } from "../../../internal/invariant.ts"
import type { Timers } from "../../../internal/time/Timers.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"
import { hasEnded, type LongRun } from "../../machine/WriteSet.ts"
import { Costs, type Named, slowMs } from "./Costs.ts"
import { Crashes, type CrashNotes } from "./Crashes.ts"
import { FairQueue, type Lane } from "./FairQueue.ts"
import { FutileRuns } from "./FutileRuns.ts"
import { briefMs, deposingMs, isMuchShorter, settlingMsAfter } from "./times.ts"
import { Overruns } from "./Overruns.ts"
import { OwedTurns } from "./OwedTurns.ts"
import { RowHooks } from "./RowHooks.ts"
import { ShortTries, shortTryMs } from "./ShortTries.ts"
import { SlowLanes } from "./SlowLanes.ts"
import { WokenRuns } from "./WokenRuns.ts"

/** How long a class runs before the others have a turn. */
export const sliceMs = 10

/** The slice of calls and of due rows. Each is a batch, which costs every node a write to disk. */
export const batchSliceMs = 20

/** The rest after a slice. Without one, a node would hardly look at its sockets. */
export const restMs = 2

/** The part of the time that a class gets while others are active, after it has run for `burstMs` at full speed. */
const shares = {
  calls: { share: 1, burstMs: Infinity, sliceMs: batchSliceMs },
  reads: { share: 1, burstMs: Infinity, sliceMs },
  /** Messages, timers, and the other due rows. */
  due: { share: 1, burstMs: Infinity, sliceMs: batchSliceMs },
  /** Of live queries. A round that rests would be overtaken by writes, and sending its answers takes time too. */
  reruns: { share: 1 / 5, burstMs: 250, sliceMs },
  /** Migrations, indexes and splits. */
  upkeep: { share: 1 / 2, burstMs: 0, sliceMs },
} as const

export type Class = keyof typeof shares

/** A class counts as active for so long after its work. After a slow run that is an eighth of the run, within these bounds. */
const quietMs = { minimum: 5, maximum: 25 }

/** Clients leave a node that is silent for this long. After a shorter write they search only if the lead has moved. */
const silentMs = 1000

/** An ordinary call needs a quick answer. One that adds due rows in bulk gains more from long slices. */
export type CallKind = "ordinary" | "bulk"

/** More calls of a kind are expected for this long after one. */
const callersMs = 1000

/** The longest that a class gives way to others. */
const maxGivingWayMs = 50

/** How long work may wait for the store: for each row that it has added or removed, and in all. A busy node needs half of that. */
const storingMs = { perRow: 0.5, maximum: 1000 }

/** If a turn has not been used after this long, the next one begins. Its holder may be waiting for the log. */
const turnMs = 250

/** A long run is remembered for a little more than a day, since it may come each night. */
const rememberedMs = 25 * 3_600_000

/** A timer cannot wait for less. */
const epsilonMs = 0.01

/** The most tickets that are returned unused before other work goes on. */
const maxReturned = 256

/** A place in the queue for slow runs. */
export interface Ticket {
  readonly runnable: Runnable
  /** Offers it the turn. Returns false if it needs none any more. Otherwise `Turns.endTurn` follows. */
  readonly offer: () => boolean
}

/** How the scheduler waits, measures and stops code. */
export interface Timing {
  readonly after: Timers["after"]
  readonly nowMs: () => number
  readonly within?: Timers["within"]
}

interface Dependencies extends Timing {
  /** Whether many short slices have kept the node from its sockets. Default: never. */
  readonly needsRest?: () => boolean
  readonly crashNotes?: CrashNotes | undefined
}

/** What one class has used. */
class Account {
  activeMs = -Infinity
  givesWayUntilMs = -Infinity
  /** Set while it waits. Only a timer ends a wait, so the node reads its sockets first, however busy it has been since. */
  cancelWait: (() => void) | undefined
  /** Called when its wait is over. */
  readonly waiting = new Set<() => void>()
  private creditMs: number
  private countedMs = 0
  private readonly terms: typeof shares[Class]

  constructor(terms: Account["terms"]) {
    this.terms = terms
    this.creditMs = terms.burstMs
  }

  /** When it is within its share again. */
  get solventMs(): number {
    return this.creditMs >= 0 ? -Infinity : this.countedMs - this.creditMs / this.terms.share
  }

  private creditAt(nowMs: number): number {
    return Math.min(this.terms.burstMs, this.creditMs + this.terms.share * (nowMs - this.countedMs))
  }

  /** Time that it has taken while it was in debt was time that nobody else wanted, so it owes nothing for earlier slices. */
  charge(ms: number, nowMs: number): void {
    this.creditMs = Math.max(0, this.creditAt(nowMs - ms)) - (1 - this.terms.share) * ms
    this.countedMs = this.activeMs = nowMs
  }
}

/** The scheduler of one replica. */
export class Turns {
  readonly costs: Costs = new Costs()
  readonly shortTries: ShortTries = new ShortTries(this.costs, () => this.nowMs())
  readonly futileRuns: FutileRuns = new FutileRuns(() => this.nowMs())
  readonly wokenRuns: WokenRuns = new WokenRuns(() => this.nowMs())
  readonly overruns: Overruns
  readonly crashes: Crashes
  readonly rowHooks: RowHooks
  /** The clock of its timers. */
  readonly nowMs: () => number
  /** Whether calls or reads wait for the log. They will need the node again in a moment. Its replica sets this. */
  isAwaitingLog: () => boolean = () => false
  /** Whether a transaction with another id is open. If each of its calls had to wait for a slow run, it would time out. Its replica sets this. */
  hasTransactions: (except: string | undefined) => boolean = () => false
  /** Whether installed rows wait for the store. Its replica sets this. */
  isStoring: () => boolean = () => false
  private readonly accounts = Record.map(shares, (terms) => new Account(terms))
  private readonly lanes = new SlowLanes(this.costs, this.shortTries)
  private readonly owed = new OwedTurns(this.lanes, () => this.nowMs())
  private readonly tickets = new FairQueue<Ticket>({
    procedureOf: ({ runnable }) => this.lanes.groupOf(runnable),
    costOf: ({ runnable }) => this.lanes.turnMsOf(runnable),
  })
  /** The latest slow run, and how long all have taken together. */
  private slow = { endMs: -Infinity, ms: 0, totalMs: 0 }
  /** Until when clients and due rows may still be on their way to a new leader. No slow run gets a turn before then. */
  private settledMs = -Infinity
  /** How long all quick work has taken together. */
  private quickMs = 0
  /** The longest run lately. One of half its length keeps it from being forgotten. */
  private longest = { ms: 0, untilMs: -Infinity }
  /** The time that the log needs for a small batch. It falls at once, and rises slowly. */
  private usualLogMs = Infinity
  /** Whether the log was much slower than usual for the latest full slice of due rows. */
  private wasLogDelayed = false
  /** Until when slow runs and due rows may wait for the store. Each waits only for its own rows, so neither can starve the other. */
  private readonly storingUntilMs = { slow: -Infinity, due: -Infinity }
  private readonly calledMs = { ordinary: -Infinity, bulk: -Infinity }
  /** When the latest short try was stopped. */
  private triedMs = -Infinity
  /** Until when a ticket has the turn. */
  private turnEndsMs = -Infinity
  /** When the pause ends that shorter runs have used. They do not put that off. */
  private pauseEndsMs = -Infinity
  /** Since when the result of a slow run is on its way into the log, in parts. */
  private sendingSinceMs: number | undefined
  /** Set while long runs wait for a long read at another node. */
  private deferral: { readonly tickets: Array<Ticket>; readonly cancel: () => void } | undefined
  /** Whether a long run has just done so, or was passed after its pause. Then the next one has only the least pause, and goes before the next read. */
  private hasWaited = false
  private cancelOffer: (() => void) | undefined
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.nowMs = dependencies.nowMs
    this.overruns = new Overruns(this.costs, dependencies.nowMs)
    this.crashes = new Crashes(dependencies.crashNotes, dependencies.nowMs)
    this.rowHooks = new RowHooks(dependencies.within, dependencies.nowMs)
  }

  // Quick work.

  /** Whether a class may begin a slice now. If not, `wake` is called when it is worth asking again. */
  mayRun(name: Class, wake: () => void): boolean {
    const account = this.accounts[name]
    if (account.cancelWait === undefined) {
      const waitMs = name === "due" && this.awaitsStore("due") ? quietMs.minimum : this.waitMs(account)
      if (waitMs < epsilonMs) return true
      this.wait(account, waitMs)
    }
    account.waiting.add(wake)
    return false
  }

  /** Notes the time that a class has just used, apart from slow runs. */
  used(name: Class, ms: number): void {
    const account = this.accounts[name]
    account.charge(ms, this.nowMs())
    this.quickMs += ms
    if (ms >= shares[name].sliceMs) this.rest(name)
    else if (ms > 0 && account.cancelWait === undefined && this.with.needsRest?.()) this.wait(account, 0)
  }

  /** Runs a slice of a class, and notes its time. */
  slice<A>(name: Class, run: () => A): A {
    const { slow } = this
    const beginMs = this.nowMs() - slow.totalMs
    const result = run()
    this.used(name, this.nowMs() - this.slow.totalMs - beginMs)
    if (this.slow !== slow) this.rest(name)
    return result
  }

  rest(name: Class): void {
    this.wait(this.accounts[name], restMs)
  }

  noteCall(kind: CallKind): void {
    this.calledMs[kind] = this.nowMs()
  }

  /** Whether a call of this kind has run shortly before this time. */
  expects(kind: CallKind, atMs: number): boolean {
    return atMs - this.calledMs[kind] < callersMs
  }

  /** How long all runs have counted for together. */
  get workedMs(): number {
    return this.quickMs + this.slow.totalMs
  }

  /**
   * Notes how long the log has taken for a batch, and how much of that other runs have taken. Long rows cost every node far more
   * than their handlers' time, and only this shows it. So while clients are active, due rows rest for as long as they have delayed the log.
   */
  installed(ms: number, isFullOfRows: boolean, workedMs: number): void {
    const { calls, due, reads } = this.accounts
    this.usualLogMs = Math.min(ms, this.usualLogMs + (isFullOfRows ? 0 : 1))
    if (!isFullOfRows) return
    const delayMs = ms - workedMs - this.usualLogMs
    // A single short delay is usually a garbage collection.
    const isDelayed = delayMs >= (this.wasLogDelayed ? slowMs : 3 * slowMs)
    this.wasLogDelayed = delayMs >= slowMs
    const hasClients = this.nowMs() - ms - Math.max(calls.activeMs, reads.activeMs) < briefMs
    if (hasClients && isDelayed) this.wait(due, Math.min(delayMs, briefMs))
    // A single node decides without a look at its sockets, and so within the rest after the slice.
    else if (due.cancelWait !== undefined) this.rest("due")
  }

  /**
   * Notes that a slow run or a full slice of due rows has added so many rows to the disk, or removed them. The next one waits until
   * the store has caught up. Otherwise the store's steps would have to grow, and every call waits for those.
   */
  changedStoredRows(by: keyof Turns["storingUntilMs"], count: number): void {
    this.storingUntilMs[by] = this.nowMs() + Math.min(count * storingMs.perRow, storingMs.maximum)
  }

  // Slow runs.

  /** Whether a run needs a turn of its own. One on probation does, because its time limit is shorter than that of a slice. */
  isSlow(runnable: Runnable): boolean {
    if (this.costs.of(runnable) >= slowMs) return true
    const { limitMs } = runnable
    return limitMs < Infinity && (this.overruns.allowedMs(runnable) < limitMs || this.shortTries.hasFailed(runnable))
  }

  get longestRunMs(): number {
    const { ms, untilMs } = this.longest
    return ms > 0 && this.nowMs() < untilMs ? ms : 0
  }

  /** Notes a run that has just ended by itself, or was stopped. Call it outside any time limit. */
  ran(runnable: Named & Pick<Runnable, "isRead">, ms: number, hasEnded = true): void {
    this.costs.note(runnable, ms, hasEnded)
    this.shortTries.ran(runnable)
    if (ms < slowMs) return
    if (hasEnded) this.lanes.forget(runnable)
    this.owed.noteRun(runnable, ms, hasEnded)
    if (2 * ms >= this.longestRunMs) {
      this.longest = { ms: Math.max(ms, this.longestRunMs), untilMs: this.nowMs() + rememberedMs }
    }
    this.slow = { endMs: this.nowMs(), ms, totalMs: this.slow.totalMs + ms }
    if (ms >= silentMs || runnable.isRead === true) this.settle(ms)
  }

  /** Notes a short try that was stopped, and how many due rows must be sorted again. Quick work goes before the next one. */
  failedShortTry(runnable: Named, sortedRows = 0): void {
    this.shortTries.fail(runnable, sortedRows)
    this.triedMs = this.nowMs()
  }

  /**
   * Rests a class, and lets all other work go first for this long. The default is for a slow run that nobody foresaw, since the next
   * run may be another.
   */
  giveWay(name: Class, forMs: number = this.slow.ms): void {
    const account = this.accounts[name]
    account.givesWayUntilMs = Math.max(account.givesWayUntilMs, this.nowMs() + Math.min(forMs, maxGivingWayMs))
    this.rest(name)
  }

  /** Learns from a long run at another node. Clients have waited for that too, so their calls go before any due row. */
  hear(run: LongRun): void {
    this.ran(run, run.ms, hasEnded(run))
    this.settle(run.ms)
    const runnable = { ...run, limitMs: Infinity }
    this.tickets.noteTurnElsewhere(this.lanes.laneOf(runnable, this.slow.endMs), { runnable, offer: () => false })
    if (run.nextTryMs !== undefined) this.overruns.limitNextTry(run, run.nextTryMs)
    if (run.culprit !== undefined) this.overruns.probations.add(run, run.culprit)
    if (run.bystander !== undefined) this.overruns.probations.cut(run, run.bystander)
    if (run.skipped !== undefined) this.futileRuns.note(run.skipped)
    if (run.skipped !== undefined && run.culprit !== undefined) this.overruns.noteEndlessRow(run.skipped)
    if (run.ms >= deposingMs) this.wait(this.accounts.due, 2 * maxGivingWayMs)
  }

  /** Queues for a turn. */
  awaitTurn(ticket: Ticket): void {
    this.tickets.push(this.lanes.laneOf(ticket.runnable, this.slow.endMs), ticket)
    if (this.cancelOffer === undefined) this.offerAfter(0)
  }

  /** The holder of the turn is about to run, or has given up. */
  endTurn(): void {
    this.turnEndsMs = -Infinity
    if (this.tickets.isReady) this.offerAfter(0)
  }

  /** No call passes a result in several parts, so its slow run lasts until `endSending`. */
  beginSending(): void {
    this.sendingSinceMs = this.nowMs()
  }

  /** That result is installed, or lost. */
  endSending(): void {
    const { sendingSinceMs, slow: { ms, totalMs } } = this
    if (sendingSinceMs === undefined) return
    const endMs = this.nowMs()
    this.sendingSinceMs = undefined
    this.slow = { endMs, ms: Math.max(ms, Math.min(ms + endMs - sendingSinceMs, briefMs)), totalMs }
    this.settle(ms)
    if (this.tickets.isReady) this.offerAfter(0)
  }

  /** Keeps long runs from beginning until `endDeferral`, or for this long. */
  deferLongRuns(forMs: number): void {
    this.deferral ??= { tickets: [], cancel: this.with.after(forMs, () => this.endDeferral()) }
    if (this.tickets.isReady) this.offerAfter(0)
  }

  endDeferral(): void {
    const { deferral } = this
    if (deferral === undefined) return
    deferral.cancel()
    this.deferral = undefined
    this.hasWaited = deferral.tickets.length > 0
    this.owed.noteDeferred(deferral.tickets.map(({ runnable }) => runnable))
    for (const ticket of deferral.tickets) this.awaitTurn(ticket)
  }

  stop(): void {
    this.endDeferral()
    this.tickets.clear()
    this.cancelOffer?.()
    this.cancelOffer = undefined
  }

  private settle(runMs: number): void {
    this.settledMs = Math.max(this.settledMs, this.nowMs() + settlingMsAfter(runMs))
  }

  private awaitsStore(work: keyof Turns["storingUntilMs"]): boolean {
    return this.isStoring() && this.nowMs() < this.storingUntilMs[work]
  }

  private waitMs(account: Account): number {
    const untilMs = Math.max(account.solventMs, account.givesWayUntilMs)
    if (untilMs === -Infinity) return 0
    const nowMs = this.nowMs()
    if (untilMs <= nowMs) return 0
    return Math.min(untilMs, Math.max(this.slow.endMs, this.activeMs(nowMs, account)) + quietMs.minimum) - nowMs
  }

  /** When quick work last ran, apart from that of one class. */
  private activeMs(nowMs: number, except?: Account): number {
    if (this.isAwaitingLog()) return nowMs
    return Math.max(...Object.values(this.accounts).map((account) => account === except ? -Infinity : account.activeMs))
  }

  private wait(account: Account, ms: number): void {
    account.cancelWait?.()
    account.cancelWait = this.with.after(ms, () => {
      const all = [...account.waiting]
      account.cancelWait = undefined
      account.waiting.clear()
      for (const wake of all) wake()
    })
  }

  private offerAfter(ms: number): void {
    this.cancelOffer?.()
    this.cancelOffer = this.with.after(ms, () => this.offer())
  }

  private offer(): void {
    const { tickets } = this
    this.cancelOffer = undefined
    if (this.sendingSinceMs !== undefined) return
    for (let returned = 0, lane; returned < maxReturned && (lane = tickets.peek()); returned++) {
      const { runnable } = lane.first.item
      const waitMs = this.mustDefer(runnable) ? 0 : this.beginMs(runnable) - this.nowMs()
      if (waitMs < epsilonMs) {
        const chosen = this.laneInPlaceOf(lane)
        const isPassed = chosen !== lane &&
          isMuchShorter(this.turnMsOf(chosen.first.item.runnable), this.turnMsOf(runnable))
        this.offerTo(chosen, -Infinity)
        this.hasWaited ||= isPassed
        continue
      }
      const pauseEndsMs = this.pauseEndMs(runnable)
      const shorter = tickets.heads().find(({ first }) => this.fitsBefore(pauseEndsMs, first.item.runnable))
      if (shorter === undefined) return this.offerAfter(waitMs)
      this.offerTo(shorter, pauseEndsMs)
    }
    if (tickets.isReady) this.offerAfter(restMs)
  }

  /** The lane that gets the turn of this one. */
  private laneInPlaceOf({ first }: Lane<Ticket>): Lane<Ticket> {
    const heads = new Map(this.tickets.heads().map((lane) => [lane.first.item.runnable, lane]))
    const isLong = (runnable: Runnable) => this.turnMsOf(runnable) >= briefMs && !this.mustDefer(runnable)
    return heads.get(this.owed.choose(first.item.runnable, [...heads.keys()], isLong)) ??
      violated("a run without a lane has the turn")
  }

  /** Offers the turn to the first ticket of a lane, or sets that aside. */
  private offerTo(lane: Lane<Ticket>, pauseEndsMs: number): void {
    const ticket = lane.first.item
    const isDeferred = this.mustDefer(ticket.runnable)
    if (isDeferred) this.deferral?.tickets.push(ticket)
    if (!isDeferred && ticket.offer()) {
      this.owed.noteTurn(ticket.runnable)
      this.beginTurn(pauseEndsMs)
    } else {
      // A suspended lane is not charged.
      this.tickets.suspend(lane)
    }
    this.tickets.shift(lane)
  }

  /** Whether a run must wait for another node. */
  private mustDefer(runnable: Runnable): boolean {
    return this.deferral !== undefined && this.turnMsOf(runnable) >= briefMs && !this.owed.mayOverlapRead(runnable)
  }

  /** Whether a run may begin now, and would leave quick work as much time again before then. */
  private fitsBefore(untilMs: number, runnable: Runnable): boolean {
    const nowMs = this.nowMs()
    return nowMs + 2 * this.turnMsOf(runnable) <= untilMs && this.beginMs(runnable) - nowMs < epsilonMs
  }

  private beginTurn(pauseEndsMs: number): void {
    this.pauseEndsMs = pauseEndsMs
    this.turnEndsMs = this.nowMs() + turnMs
    this.hasWaited = false
  }

  private turnMsOf(runnable: Runnable): number {
    return Math.min(this.lanes.turnMsOf(runnable), this.overruns.allowedMs(runnable))
  }

  /** When the turn of a slow run may begin, unless more quick work comes first. */
  private beginMs(runnable: Runnable): number {
    if (this.awaitsStore("slow")) return this.nowMs() + quietMs.minimum
    const { endMs, ms } = this.slow
    const activeMs = this.activeMs(this.nowMs())
    const busyMs = this.hasTransactions(runnable.transaction) ? this.nowMs() : activeMs
    const pauseEndMs = this.pauseEndMs(runnable)
    const quietAtMs = Math.max(endMs, busyMs) + Num.clamp(ms / 8, quietMs)
    const restedMs = Math.min(this.triedMs + 3 * shortTryMs, Math.max(this.triedMs, activeMs) + quietMs.minimum)
    return Math.max(this.turnEndsMs, this.settledMs, restedMs, Math.min(pauseEndMs, quietAtMs))
  }

  /** When the pause before a slow run ends, even if quick work goes on. */
  private pauseEndMs(runnable: Runnable): number {
    const { endMs, ms } = this.slow
    const ownMs = this.hasWaited ? 0 : this.turnMsOf(runnable)
    const leastMs = this.shortTries.isNeeded(runnable) ? 0 : Math.min(ms, briefMs)
    const leftMs = this.pauseEndsMs > endMs ? this.pauseEndsMs - endMs : Infinity
    return endMs + Math.max(leastMs, Math.min(ownMs, leftMs))
  }
}
