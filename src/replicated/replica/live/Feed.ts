/**
 * Sends one connection the new answers of its live queries, in rounds. `wire/live.ts` has the protocol.
 *
 * A round runs stale queries until none is left. At that instant all answers hold for the same state, although some were
 * made earlier. A short round is one step. During a longer one, writes make further queries stale, so it ends only if each
 * pass over them leaves fewer.
 *
 * @module
 */
import type { Core } from "../core.ts"
import type { OfFeed } from "../../wire/control.ts"
import { badRequest } from "../../wire/codes.ts"
import { lengthOfText, textOfExit } from "../../wire/frames.ts"
import { maxSharedFrameLength } from "../../wire/limits.ts"
import { maxWaiting, type Part } from "../../wire/live.ts"
import * as messages from "../../wire/messages.ts"
import { Outdated } from "../../wire/watches.ts"
import type { ReadClock } from "../clocks.ts"
import { middlewareTimeoutMs } from "../limits.ts"
import type { LongAnswers } from "../reads/LongAnswers.ts"
import type { Read, Reads } from "../reads/Reads.ts"
import type { BlockedRequests } from "../transactions/BlockedRequests.ts"
import { sliceMs } from "../turns/Turns.ts"
import type { Client, LiveQueries } from "./LiveQueries.ts"
import type { Reader, Result, Run } from "./Runs.ts"

/** Passes an answer through middleware, which gives another, or none. Returns a function that gives up. */
export type Screen = (exit: messages.Exit, then: (exit: messages.Exit | undefined) => void) => () => void

/** A reader that has its first answer. */
export interface Subscription extends Reader {
  /** Of the last answer that its handler gave, once that is ready to be sent. */
  digest: Run["digest"]
  readonly screen: Screen | undefined
  /** Sends its last response, and removes it. */
  readonly end: (response: messages.Response) => void
}

export interface FeedParts extends Pick<Core, "after" | "machine" | "nowMs"> {
  readonly blocked: BlockedRequests
  readonly liveQueries: LiveQueries
  readonly longAnswers: LongAnswers
  readonly reads: Reads
  readonly readClock: ReadClock
}

/** If passes of ordinary slices do not end a round, it gets one of the longest that a node allows itself. */
const longSliceMs = 45

/** A round under way. */
class Round {
  /** Whether the client has heard of it. */
  hasSent = false
  /** The requests that wait until it is complete. */
  readonly barriers: ReadonlyArray<number>
  /** The queries that were stale when the present pass began: how many, and those that have not run since. */
  private size = Infinity
  private left = new Set<Subscription>()
  /** How many passes have not halved that number. */
  private failedPasses = 0

  constructor(barriers: ReadonlyArray<number>) {
    this.barriers = barriers
  }

  get sliceMs(): number {
    return this.failedPasses === 0 ? sliceMs : longSliceMs
  }

  /** Whether it will never end. By then, each query that was stale at its start has run. */
  get isHopeless(): boolean {
    return this.failedPasses > 1
  }

  /** Notes that a step has refreshed some queries, and has left others stale. */
  advance(refreshed: Iterable<Subscription>, stale: ReadonlySet<Subscription>): void {
    for (const one of refreshed) this.left.delete(one)
    if (!this.left.isDisjointFrom(stale)) return
    if (2 * stale.size >= this.size) this.failedPasses++
    this.left = new Set(stale)
    this.size = stale.size
  }
}

/** A query whose run still holds has no result. */
type Refreshed = ReadonlyMap<Subscription, Result | undefined>

/** The exit is missing if a query that has just joined keeps its first answer. */
type News = Map<Subscription, messages.Exit | undefined>

/** Puts the queries with the same answer together, and cuts all into parts. */
const partsOf = (news: News): ReadonlyArray<Part["answers"]> => {
  let [part, length]: [Array<Part["answers"][number]>, number] = [[], 0]
  const parts = [part]
  for (const [exit, all] of Map.groupBy(news.keys(), (one) => news.get(one))) {
    if (length >= maxSharedFrameLength) {
      parts.push(part = [])
      length = 0
    }
    part.push({ queries: all.map(({ query }) => query.request.id), exit })
    length += exit === undefined ? 0 : lengthOfText(textOfExit(exit))
  }
  return parts
}

const answered = (id: number, part: Part): messages.Response =>
  messages.Answered({ id, exit: { _tag: "Success", value: null }, ageMs: 0, part })

/** The live queries of one connection. */
export class Feed implements Client {
  private readonly subscriptions = new Map<number, Subscription>()
  /** Those that no round has named yet. */
  private readonly unnamed = new Set<Subscription>()
  /** The oldest first. */
  private readonly stale = new Set<Subscription>()
  private staleSinceMs: number | undefined
  private round: Round | undefined
  /** How many answers of the last step are not ready to be sent. */
  private unready = 0
  /** Cancels the timeout for middleware. It is set while a step waits for any. */
  private cancelScreening: (() => void) | undefined
  /** Whether its client is of a version that asks for rounds. */
  private isPushed = false
  /** The ids of its requests for a part. Invariant: `awaited.length === 0 || unsent.length === 0`. */
  private readonly awaited: Array<number> = []
  private readonly barriers: Array<number> = []
  /** How many barriers have no response. */
  private openBarriers = 0
  private readonly unsent: Array<Part & Pick<Round, "barriers">> = []
  private readonly with: FeedParts
  private readonly respond: (response: messages.Response) => void

  constructor(parts: FeedParts, respond: Feed["respond"]) {
    this.with = parts
    this.respond = respond
  }

  get isReady(): boolean {
    const hasWork = this.stale.size > 0 || this.round !== undefined || this.barriers.length > 0
    const isInStep = this.unready > 0 || this.cancelScreening !== undefined
    return hasWork && !isInStep && (this.awaited.length > 0 || !this.isPushed)
  }

  get next(): Reader | undefined {
    return this.stale.values().next().value
  }

  /** Adds a query whose first answer is on its way. It takes part in rounds once `answered` is called. */
  add(subscription: Subscription, { run }: Result): void {
    const { subscriptions, with: { liveQueries } } = this
    subscriptions.set(subscription.query.request.id, subscription)
    liveQueries.runs.join(subscription, run)
    liveQueries.counted(this, 1, subscriptions.size)
  }

  /** Notes that the first answer of a query has passed its middleware, and leaves. */
  answered(id: number): void {
    const subscription = this.subscriptions.get(id)
    if (subscription === undefined) return
    subscription.onStale = () => this.markStale(subscription)
    this.isPushed = subscription.query.request.isPushed === true
    if (this.isPushed) this.unnamed.add(subscription)
    if (this.isPushed || subscription.run === undefined) this.markStale(subscription)
  }

  delete(subscription: Subscription): void {
    const { subscriptions, with: { liveQueries } } = this
    if (!this.has(subscription)) return
    subscriptions.delete(subscription.query.request.id)
    this.unnamed.delete(subscription)
    this.stale.delete(subscription)
    liveQueries.runs.leave(subscription)
    liveQueries.counted(this, -1, subscriptions.size)
  }

  dismiss(why: string): void {
    for (const [id, { end }] of [...this.subscriptions]) end(messages.Unavailable({ id, why }))
  }

  /** Takes the client's request for a part, or for a barrier. */
  ask(id: number, { _tag }: OfFeed): void {
    if (this.awaited.length + this.openBarriers >= maxWaiting) {
      return this.respond(badRequest(id, `at most ${maxWaiting} requests for answers may wait`))
    }
    const enter = (ids: Array<number>) => {
      ids.push(id)
      this.send()
    }
    if (_tag === "NextPart") return enter(this.awaited)
    this.openBarriers++
    const onRefused = (why: string) => this.endBarrier(messages.Unavailable({ id, why }))
    const onCurrent = () => this.afterCommits({ onCurrent: () => enter(this.barriers), onRefused })
    this.with.reads.whenCurrent({ onCurrent, onRefused })
  }

  step(hasTurn: boolean): void {
    const { stale, with: { liveQueries } } = this
    const round = this.round ??= new Round(this.barriers.splice(0))
    const refreshed = liveQueries.refresh(stale, round.sliceMs, hasTurn)
    if (stale.size > 0) round.advance(refreshed.keys(), stale)
    const isComplete = stale.size === 0 || round.isHopeless
    if (isComplete) this.finishRound()
    const report = (news: News) => this.report(news, round, isComplete)
    this.whenReady(refreshed, () => this.screen(this.newsIn(refreshed), report))
  }

  private whenReady(refreshed: Refreshed, then: () => void): void {
    const countDown = () => --this.unready === 0 && then()
    this.unready = refreshed.size + 1
    for (const result of refreshed.values()) {
      if (result === undefined) countDown()
      else this.with.longAnswers.whenReady(result, countDown)
    }
    countDown()
  }

  private report(news: News, round: Round, isComplete: boolean): void {
    const isQuiet = news.size === 0 && !round.hasSent && !(isComplete && round.barriers.length > 0)
    const parts = isQuiet || !this.isPushed ? [] : partsOf(news)
    round.hasSent ||= !isQuiet
    parts.forEach((answers, at) => {
      const isLast = isComplete && at === parts.length - 1
      this.unsent.push({ answers, isComplete: isLast, barriers: isLast ? round.barriers : [] })
    })
    this.send()
  }

  /** Another cluster may have acknowledged a commit that is still open here. Each query waits for that as a plain read does. */
  private afterCommits({ onCurrent, onRefused }: Read): void {
    const { blocked, machine } = this.with
    if (machine.transactions.open.values().every(({ isAtHome }) => isAtHome)) return onCurrent()
    const left = new Set(
      this.subscriptions.values().filter(({ query }) => machine.mayMeetLocks(query.accepted.located.service)),
    )
    if (left.size === 0) return onCurrent()
    const refuse = () => {
      if (left.size > 0) onRefused("it cannot wait here for the locks of a transaction")
      left.clear()
    }
    for (const one of left) {
      const onAnswer = () => left.delete(one) && left.size === 0 && onCurrent()
      blocked.read({ query: one.query, onAnswer, onRefused: refuse, onParked: () => {} })
    }
  }

  private has(subscription: Subscription): boolean {
    return this.subscriptions.get(subscription.query.request.id) === subscription
  }

  private markStale(subscription: Subscription): void {
    this.stale.add(subscription)
    if (subscription.run === undefined) this.staleSinceMs ??= this.with.nowMs()
    this.with.liveQueries.wake(this)
  }

  private finishRound(): void {
    const { liveQueries: { metrics }, nowMs } = this.with
    if (this.stale.size > 0) metrics.mixedRounds(1)
    if (this.staleSinceMs !== undefined) metrics.delaySeconds((nowMs() - this.staleSinceMs) / 1000)
    this.staleSinceMs = this.stale.size > 0 ? nowMs() : undefined
    this.round = undefined
  }

  /** What the client must hear of these runs. A query that cannot be answered here is ended, so that it is asked again. */
  private newsIn(refreshed: Refreshed): News {
    const news: News = new Map()
    for (const [subscription, result] of refreshed) {
      if (!this.has(subscription)) continue
      const isChanged = result !== undefined && result.run.digest !== subscription.digest
      const mustAsk = result?.obstacle ?? (result?.hasToldTime ? this.with.readClock.referral() : undefined)
      if (mustAsk !== undefined || (isChanged && !this.isPushed)) this.outdate(subscription)
      else if (this.unnamed.delete(subscription) || isChanged) {
        news.set(subscription, isChanged ? result.exit : undefined)
      }
      if (isChanged) subscription.digest = result.run.digest
    }
    return news
  }

  private outdate(subscription: Subscription): void {
    if (this.has(subscription)) subscription.end(Outdated({ id: subscription.query.request.id }))
  }

  /** Passes each new answer through the middleware of its query, if that has any. */
  private screen(news: News, then: (news: News) => void): void {
    const pending = new Map<Subscription, () => void>()
    const take = (subscription: Subscription, exit: messages.Exit | undefined) => {
      if (!pending.delete(subscription)) return
      if (exit !== undefined) news.set(subscription, exit)
      else if (news.delete(subscription)) this.outdate(subscription)
      if (pending.size > 0 || this.cancelScreening === undefined) return
      this.cancelScreening()
      this.cancelScreening = undefined
      then(news)
    }
    for (const [subscription, exit] of [...news]) {
      if (exit === undefined || subscription.screen === undefined) continue
      pending.set(subscription, () => {})
      const giveUp = subscription.screen(exit, (passed) => take(subscription, passed))
      if (pending.has(subscription)) pending.set(subscription, giveUp)
    }
    if (pending.size === 0) return then(news)
    this.cancelScreening = this.with.after(middlewareTimeoutMs, () => {
      for (const [subscription, giveUp] of pending) {
        giveUp()
        take(subscription, undefined)
      }
    })
  }

  private send(): void {
    const { awaited, unsent } = this
    for (let id, part; awaited.length > 0 && (part = unsent.shift()) && (id = awaited.shift()) !== undefined;) {
      this.respond(answered(id, { answers: part.answers, isComplete: part.isComplete }))
      for (const id of part.barriers) this.endBarrier(answered(id, { answers: [], isComplete: true }))
    }
    this.with.liveQueries.wake(this)
  }

  private endBarrier(response: messages.Response): void {
    this.openBarriers--
    this.respond(response)
  }
}
