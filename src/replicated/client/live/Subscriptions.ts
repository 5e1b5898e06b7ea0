/**
 * All live queries of a client. It keeps them at one node, and shows new answers only when a round is complete, so they are
 * of one moment. `wire/live.ts` has the protocol.
 *
 * A query goes through the stages of `Stage`, and is queued again when its attempt ends. Until a round
 * has named it anew, it is *missing*: its old answer is on display, so the others wait for it.
 *
 * @module
 */
import { invariant } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import type { Timers } from "../../../internal/time/Timers.ts"
import type { OfFeed } from "../../wire/control.ts"
import { wrap } from "../../wire/envelopes.ts"
import { jsonOfExit } from "../../wire/frames.ts"
import type { Part } from "../../wire/live.ts"
import { type Answered, type Exit, type Request, type Response, Unwatch } from "../../wire/messages.ts"
import { type Procedure, queryErrorOf } from "../calls.ts"
import type { QueryError } from "../errors.ts"
import { type Answer, InternalRequest, PendingRequest } from "../PendingRequest.ts"
import { Link } from "../Link.ts"
import type { Route } from "../Route.ts"
import type { LongWaits } from "../streams.ts"
import type { IsAwaited } from "./readers.ts"
import { afterTurn } from "./turn.ts"

/** How many parts of rounds a node may send ahead. */
const partsAhead = 3

/** How often to ask a node that says nothing of changes, and how soon to start over if a node refuses to push. */
const [pollMs, retryMs] = [500, 100]

/** If no missing query comes back for this long, the others go on without them. Their index may be being rebuilt. */
const maxHoldMs = 2000

/** Queries that wait for this long without any answer count as stalled. A change of the leader takes less. */
const stallMs = 2000

/** Takes the answers to a query. All owners get theirs before any is woken. */
export interface Owner {
  /** See `readers.ts`. */
  readonly reader: object | undefined
  readonly show: (exit: Exit) => void
  readonly wake: () => void
  readonly fail: (error: QueryError) => void
}

/** Where a query stands. */
type Stage =
  /** It waits for its turn to be asked. */
  | { readonly _tag: "Queued" | "Ended"; readonly attempt?: never }
  /** It has no answer yet. */
  | { readonly _tag: "Asked"; readonly attempt: Attempt }
  /** It has an answer, but takes part in no rounds, as with an older node. */
  | { readonly _tag: "Answered"; readonly attempt: Attempt }
  /** Its node's rounds bring the next answers. */
  | { readonly _tag: "Member"; readonly attempt: Attempt }

/** The stages that may follow each. */
const successors: Record<Stage["_tag"], ReadonlyArray<Stage["_tag"]>> = {
  Queued: ["Queued", "Asked", "Ended"],
  Asked: ["Answered", "Queued", "Ended"],
  Answered: ["Answered", "Member", "Queued", "Ended"],
  Member: ["Answered", "Queued", "Ended"],
  Ended: [],
}

/** A live query. Only this file changes it. */
export interface Query {
  readonly procedure: Procedure
  readonly owner: Owner
  stage: Stage
  /** The JSON of the answer on display. */
  shown?: string
  /** Whether the others have gone on without it, so that its answer is of an earlier moment. */
  isBehind?: boolean
  /** How many reports of silence in a row its next attempt sits out. */
  patience: number
  /** How many attempts in a row have had no answer after `slowMs`. */
  slowAttempts: number
  /** The latest refusal of an attempt since its last answer. */
  refusedBy?: PendingRequest["refusedBy"]
}

/** A query that runs this long may cost its node the lead. If it then followed the next leader, it would depose that too. */
const slowMs = 400

/** An attempt sits out this many times as many reports of silence as the last. They come about two seconds apart. */
const patienceFactor = 4

/** One request for a query, and what its node has said since. */
class Attempt extends PendingRequest {
  /** The answer, until a round names the query. */
  first: Exit | undefined
  /** How many barriers its latest answer has passed. */
  barriers = 0
  isAnswered = false
  cancelPoll: (() => void) | undefined
  /** Set until it has an answer, or counts as slow. */
  cancelSlow: (() => void) | undefined
  id = 0
  readonly answer: (answer: Answer) => void
  override readonly lapse: () => void
  private readonly query: Query
  private patience: number
  private silences = 0

  constructor(query: Query, answer: Attempt["answer"], lapse: () => void) {
    super()
    this.query = query
    this.patience = query.patience
    this.answer = answer
    this.lapse = lapse
  }

  request(id: number): Request {
    this.id = id
    return { ...this.query.procedure, _tag: "Query", id, consistency: "linearizable", isLive: true, isPushed: true }
  }

  /** Each attempt waits longer than the last. Otherwise a costly query would stall one node after another for ever. */
  override outwaitsSilence(inRow: number = this.silences + 1): boolean {
    this.silences++
    if (inRow <= this.patience) return true
    if (!this.isAnswered) this.query.patience = Math.max(1, this.patience) * patienceFactor
    return false
  }

  /** Notes the first answer. A rerun gets about as long as that took, since a move to another node would waste it. */
  answered(): void {
    this.isAnswered = true
    if (this.patience > 0) this.patience = this.query.patience = this.silences === 0 ? 0 : this.silences + 1
  }

  override cancellation(id: number): Request | undefined {
    return this.isAnswered ? Unwatch({ id }) : undefined
  }
}

/** Somebody who waits until these queries have passed so many barriers. */
interface Waiter {
  readonly barriers: number
  readonly queries: Set<Query>
  readonly resume: () => void
}

/** The live queries of one client. */
export class Subscriptions {
  readonly after: Timers["after"]
  /** Only `enter` changes these, and `members`. */
  private readonly all = new Set<Query>()
  private readonly queued = new Set<Query>()
  private asked = 0
  /** The link of the members, and those by the ids of their requests. */
  private link: Link | undefined
  private readonly members = new Map<number, Query>()
  private readonly missing = new Set<Query>()
  /** The answers that are not on display yet, and whether they are those of a complete round. */
  private readonly held = new Map<Query, Exit>()
  private isComplete = true
  private cancelHold: (() => void) | undefined
  /** How many requests for a part wait at each link. */
  private readonly awaiting = new WeakMap<Link, number>()
  private barriers = 0
  private barrier: PendingRequest | undefined
  private readonly waiters = new Set<Waiter>()
  /** Why the queries are stalled, if they are. */
  private stall: string | undefined
  private cancelStall: (() => void) | undefined
  private readonly onStall: (problem: string | undefined) => void
  private readonly waits: LongWaits
  private readonly route: Route

  constructor(route: Route, after: Timers["after"], onStall: Subscriptions["onStall"], waits: LongWaits) {
    this.waits = waits
    this.onStall = onStall
    this.route = route
    this.after = after
  }

  /** Adds a query. If it takes the place of others, all who depend on those wait for it. */
  add(procedure: Procedure, owner: Owner, replaced: ReadonlyArray<Query>): Query {
    const query: Query = { procedure, owner, stage: { _tag: "Queued" }, patience: 0, slowAttempts: 0 }
    if (replaced.length > 0) {
      this.missing.add(query)
      for (const { queries } of this.waiters) if (replaced.some((one) => queries.has(one))) queries.add(query)
    }
    this.enter(query, query.stage)
    this.askQueued()
    return query
  }

  remove(query: Query): void {
    if (query.stage._tag === "Ended") return
    this.waits.end(query)
    this.route.pinnedBy.delete(query)
    this.withdraw(query, "Ended")
    this.missing.delete(query)
    this.askQueued()
    this.proceed()
  }

  /** The queries of some readers. */
  queriesOf(isAwaited: IsAwaited): Iterable<Query> {
    return this.all.values().filter(({ owner }) => isAwaited(owner.reader))
  }

  /**
   * Calls back once these queries show all that was acknowledged by now, and their readers have had a turn. Returns a function
   * that gives up.
   */
  whenCurrent(then: () => void, queries: Iterable<Query>): () => void {
    let cancelTurn = () => {}
    const resume = () => cancelTurn = afterTurn(this.after, then)
    const waiter = { barriers: ++this.barriers, queries: new Set(queries), resume }
    this.waiters.add(waiter)
    this.proceed()
    return () => this.waiters.delete(waiter) || cancelTurn()
  }

  private enter(query: Query, next: Stage): void {
    const { stage } = query
    invariant(successors[stage._tag].includes(next._tag), "a live query skips a stage, or comes back after its end")
    if (stage._tag === "Queued" && next._tag !== "Queued") this.queued.delete(query)
    if (stage._tag === "Asked") this.asked--
    if (stage._tag === "Member" && this.members.get(stage.attempt.id) === query) this.members.delete(stage.attempt.id)
    query.stage = next
    if (next._tag === "Queued") this.queued.add(query)
    if (next._tag === "Asked") this.asked++
    if (next._tag === "Member") this.members.set(next.attempt.id, query)
    if (next._tag === "Ended") this.all.delete(query)
    else this.all.add(query)
  }

  // Asking.

  private askQueued(): void {
    if (this.asked + this.queued.size === 0) this.endStall()
    else this.cancelStall ??= this.after(stallMs, () => this.noteStall())
    for (const query of this.queued) {
      if (this.asked >= knobs.maxAskedQueries) return
      const attempt = new Attempt(query, (answer) => this.take(query, answer), () => this.askAgain([query]))
      attempt.barriers = this.barriers
      this.enter(query, { _tag: "Asked", attempt })
      this.pinIfSlow(query, attempt)
      this.waits.begin(query, () => this.describe(query))
      this.route.ask(attempt)
    }
  }

  /**
   * One slow attempt may be the fault of an election. But a query that has left a silent node stays at the next: that node
   * would run it even if it moved on at once.
   */
  private pinIfSlow(query: Query, attempt: Attempt): void {
    if (query.patience > 0) this.route.pinnedBy.add(query)
    attempt.cancelSlow = this.after(slowMs, () => {
      attempt.cancelSlow = undefined
      if (attempt.at !== undefined && ++query.slowAttempts > 1) this.route.pinnedBy.add(query)
    })
  }

  private noteQuick(query: Query): void {
    query.patience = query.slowAttempts = 0
    this.route.pinnedBy.delete(query)
  }

  private describe(query: Query) {
    const { procedure, service } = query.procedure
    return { name: `the live query ${service}.${procedure}`, problem: this.route.hindranceOf(query).problem }
  }

  private noteStall(): void {
    this.cancelStall = this.after(stallMs, () => this.noteStall())
    if (this.stall !== this.route.problem) this.onStall(this.stall = this.route.problem)
  }

  private endStall(): void {
    this.cancelStall?.()
    this.cancelStall = undefined
    if (this.stall !== undefined) this.onStall(this.stall = undefined)
  }

  private askAgain(queries: Iterable<Query>): void {
    this.requeue(queries)
    this.askQueued()
  }

  private requeue(queries: Iterable<Query>): void {
    for (const query of [...queries]) {
      if (query.stage.attempt?.isAnswered === true && query.shown !== undefined) this.missing.add(query)
      this.withdraw(query, "Queued")
    }
  }

  /** Ends the attempt of a query, if it has one. */
  private withdraw(query: Query, next: "Queued" | "Ended"): void {
    const { attempt } = query.stage
    this.enter(query, { _tag: next })
    if (attempt === undefined) return
    query.refusedBy = attempt.refusedBy ?? (attempt.isAnswered ? undefined : query.refusedBy)
    this.held.delete(query)
    attempt.cancelSlow?.()
    attempt.cancelPoll?.()
    attempt.end()
  }

  private take(query: Query, answer: Answer): void {
    if (answer._tag === "Outdated") return this.askAgain([query])
    if (answer._tag === "Answered") return this.takeFirst(query, answer)
    this.remove(query)
    query.owner.fail(queryErrorOf(answer, query.procedure))
  }

  private takeFirst(query: Query, { exit, isLive, isPushed }: Answered): void {
    const { attempt } = query.stage
    if (attempt === undefined) return
    const link = attempt.at?.link
    attempt.answered()
    this.enter(query, { _tag: "Answered", attempt })
    if (attempt.cancelSlow !== undefined) this.noteQuick(query)
    attempt.cancelSlow?.()
    this.waits.end(query)
    this.endStall()
    const isMember = isPushed === true && link instanceof Link
    if (isMember) {
      if (link !== this.link) this.moveTo(link)
      // The failure of another query may have ended this one.
      if (query.stage.attempt !== attempt) return
      this.enter(query, { _tag: "Member", attempt })
      attempt.first = exit
      this.awaitAnswers(link)
    } else {
      if (isLive !== true) attempt.cancelPoll = this.after(pollMs, () => this.askAgain([query]))
      this.missing.delete(query)
    }
    // A single query is of one moment by itself.
    if (!isMember || (this.all.size === 1 && attempt.barriers === this.barriers)) this.show([[query, exit]])
    this.askQueued()
    this.proceed()
  }

  /** The other members follow to the node that has answered last. It may be the only one that can. */
  private moveTo(link: Link): void {
    this.link = link
    this.barrier?.end()
    this.barrier = undefined
    this.askAgain(this.members.values())
  }

  // Rounds.

  private awaitAnswers(link: Link): void {
    while (link === this.link && link.isOpen && this.members.size > 0 && this.countAt(link, 0) < partsAhead) {
      this.countAt(link, 1)
      this.askNode(link, "NextPart", (response) => {
        this.countAt(link, -1)
        if (response === undefined || link !== this.link) return
        if (response._tag !== "Answered" || response.part === undefined) return this.startOver()
        this.takePart(response.part)
        this.awaitAnswers(link)
        this.proceed()
      })
    }
  }

  private countAt(link: Link, change: number): number {
    const count = (this.awaiting.get(link) ?? 0) + change
    this.awaiting.set(link, count)
    return count
  }

  /** Asks the feed of this very connection. If that is lost, there is no response. */
  private askNode(link: Link, _tag: OfFeed["_tag"], then: (response?: Response) => void): PendingRequest {
    const request = new InternalRequest((id) => ({ _tag: "Query", id, ...wrap({ _tag }), consistency: "stale" }))
    link.ask(request, { retry: () => then(), take: (_link, _pending, response) => then(response) })
    return request
  }

  /** The node has withheld a part, so what it sends later may lack answers. */
  private startOver(): void {
    this.requeue(this.members.values())
    this.after(retryMs, () => this.askQueued())
  }

  private takePart({ answers, isComplete }: Part): void {
    this.isComplete = isComplete
    for (const { exit, queries } of answers) {
      for (const id of queries) {
        const query = this.members.get(id)
        if (query === undefined) continue
        invariant(query.stage._tag === "Member", "a live query is among the members in another stage")
        const latest = exit ?? query.stage.attempt.first
        if (latest === undefined) continue
        query.stage.attempt.first = undefined
        this.held.set(query, latest)
        if (this.missing.delete(query)) this.endHold()
      }
    }
  }

  /** Shows the held answers if they are of one moment, and looks after those who wait. */
  private proceed(): void {
    if (this.missing.size === 0 || this.held.size === 0) this.endHold()
    else {
      this.cancelHold ??= this.after(maxHoldMs, () => {
        for (const query of this.missing) query.isBehind = true
        this.missing.clear()
        this.proceed()
      })
    }
    if (this.isComplete && this.missing.size === 0 && this.held.size > 0) {
      const answers = [...this.held]
      this.held.clear()
      this.show(answers)
    }
    if (this.waiters.size > 0) this.serveWaiters()
  }

  private endHold(): void {
    this.cancelHold?.()
    this.cancelHold = undefined
  }

  private show(answers: ReadonlyArray<readonly [Query, Exit]>): void {
    const changed = answers.filter(([query, exit]) => query.shown !== (query.shown = jsonOfExit(exit)))
    for (const [{ owner }, exit] of changed) owner.show(exit)
    const back = answers.filter(([{ isBehind }]) => isBehind)
    for (const [query] of back) query.isBehind = false
    for (const [{ owner }] of changed.concat(back)) owner.wake()
  }

  // Barriers.

  private serveWaiters(): void {
    const behind = new Set<Query>()
    for (const waiter of [...this.waiters]) {
      for (const query of waiter.queries) {
        const { attempt } = query.stage
        const isAhead = attempt?.isAnswered === true && attempt.barriers >= waiter.barriers
        const isShown = isAhead && attempt.first === undefined && !this.held.has(query)
        if (isShown || query.stage._tag === "Ended") waiter.queries.delete(query)
        else if (attempt?.isAnswered === true && !isAhead) behind.add(query)
      }
      if (waiter.queries.size === 0 && this.waiters.delete(waiter)) waiter.resume()
    }
    if (behind.values().some(({ stage }) => stage._tag === "Member")) this.askBarrier()
    this.askAgain(behind.values().filter(({ stage }) => stage._tag !== "Member" && stage._tag !== "Ended"))
  }

  private askBarrier(): void {
    const { barriers, link } = this
    if (this.barrier !== undefined || link?.isOpen !== true) return
    const attempts = Array.from(this.members.values(), ({ stage }) => stage.attempt)
    let isOver = false
    const barrier = this.askNode(link, "Barrier", (response) => {
      isOver = true
      this.barrier = undefined
      if (response === undefined) return
      if (response._tag !== "Answered") return this.startOver()
      for (const attempt of attempts) if (attempt !== undefined) attempt.barriers = barriers
      this.proceed()
    })
    if (!isOver) this.barrier = barrier
  }
}
