/**
 * All live queries of a client. Each runs at the partition of its actor, and follows when that moves.
 *
 * @module
 */
import type { Answered, Exit, Request, Response } from "../replicated/wire/messages.ts"
import type { Moved } from "../replicated/wire/ownership.ts"
import { SynodError } from "./errors.ts"
import { Feed, type Member } from "./Feed.ts"
import type { Cancel, Host } from "./Host.ts"
import { addressOf, errorOf, type Invocation, type Result } from "./Invocation.ts"
import { maxHints, maxHoldMs, pauseMs, pollMs } from "./limits.ts"
import type { Link } from "./Link.ts"
import type { Errand, Route } from "./Route.ts"
import type { Router } from "./Router.ts"
import type { Shapes } from "./Shapes.ts"

/** Shows the results of some queries. All readers of a round are updated before any tells its listeners. */
export interface Reader {
  /** Returns whether it has changed. */
  readonly update: () => boolean
  readonly notify: () => void
}

/** A live query. Readers only look at its `result`, and at `isBehind`. */
export class Query implements Errand, Member {
  readonly kind = "live"
  /** What is on display. It is the same object while its JSON is equal. */
  result: Result | undefined
  first: Exit | undefined
  writes = 0
  isBehind = false
  /** A member gets its answers from rounds. One that is polled has a node that does not push them. */
  stage: "asking" | "member" | "polled" | "ended" = "asking"
  /** The id of its latest request. */
  id = 0
  hints = 0
  route: Route
  /** Why it has left a partition that could not be reached, until it has an answer again. */
  outage: SynodError<never> | undefined
  readonly invocation: Invocation
  readonly reader: Reader
  private shown: string | undefined
  private readonly all: LiveQueries

  constructor(invocation: Invocation, reader: Reader, route: Route, all: LiveQueries) {
    this.invocation = invocation
    this.reader = reader
    this.route = route
    this.all = all
  }

  get problem(): SynodError<never> | undefined {
    return this.route.problemOf(this) ?? this.outage
  }

  readonly request = (id: number): Request => {
    this.id = id
    this.stage = "asking"
    this.writes = this.all.writes
    const address = addressOf(this.invocation)
    // Only a query with headers gets the token.
    const { headers = {} } = this.invocation
    return { _tag: "Query", id, ...address, headers, consistency: "linearizable", isLive: true, isPushed: true }
  }

  take(response: Response, link: Link): void {
    this.all.take(this, response, link)
  }

  lapse(): void {
    this.all.lapse(this)
  }

  fail(error: SynodError<never>): void {
    this.all.conclude(this, error)
  }

  /** Returns whether its reader has something new to look at. */
  show(result: Result): boolean {
    const text = result instanceof SynodError ? undefined : JSON.stringify(result)
    const isNew = text === undefined || text !== this.shown
    const wasBehind = this.isBehind
    if (isNew) this.result = result
    this.shown = text
    this.isBehind = false
    return isNew || wasBehind
  }
}

/** A call that waits until these queries show it. */
interface Waiter {
  readonly write: number
  readonly queries: Set<Query>
  readonly route: Route
  readonly target: string | undefined
  /** Whether it still waits for the queries of other partitions. */
  isPatient: boolean
  readonly resume: () => void
}

export interface LiveParts {
  readonly host: Host
  readonly router: Router
  readonly shapes: Shapes
  readonly onError: (error: SynodError<never>) => void
  /** Its `outage` may have changed. */
  readonly onChange: () => void
  /** A query is about to start. */
  readonly onAdd: () => void
}

export class LiveQueries {
  /** How many calls have waited to be shown. */
  writes = 0
  readonly queries: Set<Query> = new Set()
  private readonly feeds = new Map<Route, Feed<Query>>()
  private readonly waiters = new Set<Waiter>()
  /** Results that belong to no round. */
  private readonly loose = new Map<Query, Result>()
  /** The queries that no node is asked for, while the page rests. */
  private readonly suspended = new Set<Query>()
  /** The queries that middleware has ended, and whose readers still show that. */
  private readonly denied = new Set<Query>()
  private isProceeding = false
  private hasNews = false
  private readonly with: LiveParts

  constructor(parts: LiveParts) {
    this.with = parts
  }

  /** Why some query is on its way between the home and a partition that cannot be reached. */
  get outage(): SynodError<never> | undefined {
    return this.queries.values().find(({ outage }) => outage !== undefined)?.outage
  }

  get isAwaitedByCall(): boolean {
    return this.waiters.size > 0
  }

  /** Starts a query. If it takes the place of others, all that depends on those waits for it. */
  add(invocation: Invocation, reader: Reader, replaced: ReadonlyArray<Query> = []): Query {
    this.with.onAdd()
    const query = new Query(invocation, reader, this.with.router.routeOf(invocation), this)
    this.queries.add(query)
    if (replaced.length > 0) this.feedOf(query).missing.add(query)
    for (const { queries } of this.waiters) if (replaced.some((one) => queries.has(one))) queries.add(query)
    query.route.ask(query)
    return query
  }

  remove(query: Query): void {
    this.end(query)
    this.loose.delete(query)
    this.denied.delete(query)
    this.proceed()
  }

  /**
   * Calls back once all queries show a call that was answered at this route. It leaves out those that are late, unless they have
   * the call's own target. Returns a function that gives up.
   */
  whenShown(route: Route, then: () => void, target?: string): Cancel {
    const resume = () => {
      cancel()
      then()
    }
    const cancel = () => {
      cancelPatience()
      this.waiters.delete(waiter)
    }
    const queries = new Set(this.queries)
    const waiter: Waiter = { write: ++this.writes, queries, route, target, isPatient: true, resume }
    const cancelPatience = this.with.host.after(maxHoldMs, () => {
      waiter.isPatient = false
      this.proceed()
    })
    this.waiters.add(waiter)
    this.proceed()
    return cancel
  }

  /** Asks the home about the queries of a partition that cannot be reached. It knows if that one is gone. They stay missing there. */
  recall(route: Route): void {
    const { router } = this.with
    if (route === router.home) return
    for (const query of this.queries.values().filter((one) => one.route === route).toArray()) {
      query.outage = query.problem
      router.forget(query.invocation)
      this.leave(query)
      query.hints = 0
      query.route = router.home
      query.route.ask(query)
    }
  }

  /** Stops all queries at the nodes. They keep their answers, as if the connection were lost. */
  suspend(): void {
    for (const query of this.queries) {
      this.leave(query)
      this.suspended.add(query)
    }
  }

  resume(): void {
    const queries = [...this.suspended]
    this.suspended.clear()
    for (const query of queries) if (this.queries.has(query)) query.route.ask(query)
  }

  /** Asks again for the queries that were denied. They show their failure until they have another result. */
  retryDenied(): void {
    for (const query of [...this.denied]) {
      if (!this.denied.delete(query)) continue
      this.queries.add(query)
      query.stage = "asking"
      if (this.suspended.size > 0) this.suspended.add(query)
      else query.route.ask(query)
    }
  }

  /** Runs several changes, and shows nothing in between. */
  together(change: () => void): void {
    if (this.isProceeding) return change()
    this.isProceeding = true
    change()
    this.isProceeding = false
    this.proceed()
  }

  // The life of a query.

  take(query: Query, response: Response, link: Link): void {
    if (response._tag === "Answered") return this.takeFirst(query, response, link)
    if (response._tag === "Outdated") {
      this.lapse(query)
      if (this.queries.has(query)) query.route.ask(query)
    } else if (response._tag === "Unavailable" && response.moved !== undefined && query.hints++ < maxHints) {
      this.move(query, response.moved)
    } else {
      const hasChanged = query.result !== undefined || this.with.shapes.explains(response)
      this.conclude(query, errorOf(query.invocation, response, hasChanged))
    }
  }

  /** Notes that its attempt is over. The others wait until it is back. */
  lapse(query: Query): void {
    const feed = this.feedOf(query)
    if (query.stage === "member") {
      feed.delete(query.id, query)
      if (query.result !== undefined) feed.missing.add(query)
    }
    query.stage = "asking"
    query.first = undefined
    // The other queries of a lost link lapse in the same turn.
    if (this.waiters.size > 0) this.with.host.soon(() => this.proceed())
  }

  /** Ends a query with a result that no round will change. */
  conclude(query: Query, result: Result): void {
    this.end(query)
    this.loose.set(query, result)
    if (result instanceof SynodError) this.with.onError(result)
    else if (result._tag === "Failure") this.denied.add(query)
    this.proceed()
  }

  private takeFirst(query: Query, { exit, isLive, isPushed }: Answered, link: Link): void {
    query.hints = 0
    this.endOutage(query)
    // Middleware has refused it, or has died.
    if (isLive !== true && exit._tag !== "Success") return this.conclude(query, exit)
    const misfit = this.with.shapes.errorOf(query.invocation)
    if (misfit !== undefined) return this.conclude(query, misfit)
    if (isPushed === true) {
      query.stage = "member"
      query.first = exit
      this.feedOf(query).add(query.id, query, link)
    } else {
      this.leave(query)
      this.onNamed(query)
      query.stage = "polled"
      query.route.askLater(query, pollMs)
    }
    // A single query is of one moment by itself.
    if (isPushed !== true || this.queries.size === 1) this.loose.set(query, exit)
    this.proceed()
  }

  /** Other queries that are on their way from the same partition may have moved too, so the new one waits for them. */
  private move(query: Query, moved: Moved): void {
    const { router } = this.with
    const from = this.feedOf(query)
    router.learn(query.invocation, moved, query.route)
    this.leave(query)
    const missing = [...from.missing]
    from.missing.delete(query)
    query.route = router.routeOf(query.invocation)
    for (const one of missing) this.feedOf(query).missing.add(one)
    query.route.ask(query)
    this.proceed()
  }

  private leave(query: Query): void {
    query.route.withdraw(query)
    this.lapse(query)
  }

  private end(query: Query): void {
    if (!this.queries.delete(query)) return
    this.leave(query)
    this.onNamed(query)
    this.endOutage(query)
    query.stage = "ended"
  }

  private endOutage(query: Query): void {
    if (query.outage !== undefined) this.with.onChange()
    query.outage = undefined
  }

  private onNamed(query: Query): void {
    for (const { missing } of this.feeds.values()) missing.delete(query)
  }

  private feedOf({ route }: Query): Feed<Query> {
    const feed = this.feeds.get(route) ?? new Feed<Query>({
      host: this.with.host,
      onNamed: (query) => this.onNamed(query),
      onProgress: () => this.proceed(),
      onBroken: (members) => {
        for (const query of members) {
          this.leave(query)
          route.askLater(query, pauseMs.refused)
        }
      },
    })
    this.feeds.set(route, feed)
    return feed
  }

  // Showing answers. Listeners may add and remove queries meanwhile.

  private proceed(): void {
    this.hasNews = true
    if (this.isProceeding) return
    this.isProceeding = true
    while (this.hasNews) {
      this.hasNews = false
      const results = [...this.loose, ...this.feeds.values().flatMap((feed) => feed.release())]
      this.loose.clear()
      this.show(results)
      for (const waiter of [...this.waiters]) this.serve(waiter)
    }
    this.isProceeding = false
  }

  private show(results: ReadonlyArray<readonly [Query, Result]>): void {
    const readers = new Set(results.filter(([query, result]) => query.show(result)).map(([{ reader }]) => reader))
    for (const reader of [...readers].filter((one) => one.update())) reader.notify()
  }

  private serve(waiter: Waiter): void {
    for (const query of waiter.queries) {
      if (!this.isAwaited(query, waiter)) waiter.queries.delete(query)
      else if (query.stage === "member" && query.writes < waiter.write) this.feedOf(query).catchUp(this.writes)
    }
    if (waiter.queries.size === 0 && this.waiters.has(waiter)) waiter.resume()
  }

  private isAwaited(query: Query, { isPatient, route, target, write }: Waiter): boolean {
    const { first, isBehind, result, stage, writes } = query
    if (stage === "ended") return false
    // It shows nothing, and its first answer will be new enough.
    if (result === undefined && stage === "asking" && query.problem && !query.route.isSent(query)) {
      return false
    }
    const isLate = isBehind || (query.route !== route && (!isPatient || query.problem !== undefined))
    if (isLate && query.invocation.target !== target) return false
    return stage === "asking" || writes < write || first !== undefined || this.feedOf(query).held.has(query)
  }
}
