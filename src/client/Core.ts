/**
 * A client without its types: it puts calls, live queries and routes together, and reports on its connection.
 *
 * @module
 */
import { Calls } from "./Calls.ts"
import { SynodError } from "./errors.ts"
import type { Cancel, Host } from "./Host.ts"
import type { Invocation, Result } from "./Invocation.ts"
import { LiveQueries } from "./LiveQueries.ts"
import { Rest } from "./Rest.ts"
import type { Route } from "./Route.ts"
import { Router } from "./Router.ts"
import { Shapes } from "./Shapes.ts"
import { Cell } from "./stores.ts"
import { type GetToken, type Owner, type Token, Tokens } from "./Tokens.ts"
import type { Connection } from "./types.ts"
import type { View, ViewParts } from "./views.ts"

export interface CoreOptions {
  readonly token?: GetToken | undefined
  readonly timeoutMs: number
  readonly restWhenHiddenMs?: number | undefined
}

/** Who has made a call, and when. */
export interface Origin {
  readonly owner: Owner
  readonly madeMs: number
}

/** Hears the result of a call. It gets `shown` if the live queries do not show the call yet, and that resolves when they do. */
export type OnEnd = (result: Result, shown?: Promise<void>) => void

export class Core implements ViewParts {
  readonly connection: Cell<Connection> = new Cell<Connection>({ status: "idle", error: undefined, isOutdated: false })
  readonly user: Cell<number> = new Cell(0)
  readonly views: Set<View<unknown>> = new Set()
  readonly host: Host
  readonly tokens: Tokens
  readonly router: Router
  readonly liveQueries: LiveQueries
  closed: SynodError<never> | undefined
  private readonly calls: Calls
  private readonly rest: Rest | undefined
  private readonly timeoutMs: number
  /** When each partition has last acknowledged a write. */
  private readonly writtenMs = new WeakMap<Route, number>()
  private wasConnected = false
  private isOutdated = false
  /** Why the nodes do not accept this client, until one does. */
  private refusal: SynodError<never> | undefined
  private isReportDue = false
  private stopWaking: Cancel | undefined

  constructor(host: Host, { restWhenHiddenMs, timeoutMs, token }: CoreOptions) {
    const onChange = () => this.reportSoon()
    // A new user resets the client, which must not happen in the middle of the request that has asked for a token.
    const clock = { after: host.after, nowMs: host.nowMs, defer: token && host.soon }
    const tokens = new Tokens(token ?? (() => null), clock, onChange)
    const shapes = new Shapes()
    const router = new Router({
      host,
      tokens,
      onChange,
      onShapes: (response) => {
        this.isOutdated = !shapes.learn(response) || this.isOutdated
        onChange()
      },
      onUnreachable: (route) => this.liveQueries.recall(route),
    })
    this.host = host
    this.timeoutMs = timeoutMs
    this.tokens = tokens
    this.router = router
    this.calls = new Calls({ host, tokens, router, shapes, timeoutMs })
    this.liveQueries = new LiveQueries({
      host,
      router,
      shapes,
      onChange,
      onError: (error) => this.noteError(error),
      onAdd: () => this.rest?.noteUse(),
    })
    this.rest = restWhenHiddenMs === undefined ? undefined : this.restAfter(restWhenHiddenMs)
    tokens.subscribe((latest, isNewUser) => this.takeToken(latest, isNewUser))
  }

  /** The origin of a call that is made now. */
  origin(): Origin {
    return { owner: this.tokens.owner(), madeMs: this.host.nowMs() }
  }

  /** Gives the result of a call once the live queries show it. Returns a function that gives up. */
  call(invocation: Invocation, then: OnEnd, origin?: Origin): Cancel {
    const leftMs = this.timeoutMs - (origin === undefined ? 0 : this.idleMsOf(invocation, origin))
    const dueMs = this.host.nowMs() + leftMs
    const finish = (result: Result, writtenAt?: Route) => {
      if (result instanceof SynodError) this.noteError(result)
      if (writtenAt === undefined) return then(result)
      this.writtenMs.set(writtenAt, this.host.nowMs())
      this.awaitShown(writtenAt, invocation.target, dueMs, (shown) => then(result, shown))
    }
    const owner = origin?.owner ?? this.tokens.owner()
    if (this.closed !== undefined) {
      finish(this.closed)
      return () => {}
    }
    this.rest?.noteUse()
    return this.calls.make(invocation, { owner, leftMs }, finish)
  }

  /** A failure may be the last user's, so no query shows one while the next token is on its way. */
  refreshToken(): void {
    this.tokens.refresh()
    for (const view of [...this.views]) view.retry()
  }

  close(): void {
    if (this.closed !== undefined) return
    this.closed = new SynodError("Closed", "the client is closed")
    this.calls.close(this.closed)
    this.restartViews()
    this.rest?.close()
    this.tokens.close()
    for (const route of this.router.routes) route.close()
    this.report()
  }

  private restAfter(afterMs: number): Rest {
    const { calls, host, liveQueries } = this
    const onChange = (isResting: boolean) => {
      if (isResting) liveQueries.suspend()
      else liveQueries.resume()
      this.reportSoon()
    }
    return new Rest({ host, afterMs, isBusy: () => calls.all.size > 0 || liveQueries.isAwaitedByCall, onChange })
  }

  /** How long a call has waited in a line that did not move. Only that counts, or a burst would time out at a healthy cluster. */
  private idleMsOf(invocation: Invocation, { madeMs }: Origin): number {
    const writtenMs = this.writtenMs.get(this.router.routeOf(invocation)) ?? madeMs
    return Math.max(0, this.host.nowMs() - Math.max(madeMs, writtenMs))
  }

  /** The call has taken effect, so it succeeds at its deadline even if the live queries are not back. */
  private awaitShown(route: Route, target: string, dueMs: number, then: (shown?: Promise<void>) => void): void {
    let onShown: () => void = then
    const cancelDeadline = this.host.after(
      Math.max(0, dueMs - this.host.nowMs()),
      () => then(new Promise((resolve) => onShown = resolve)),
    )
    this.liveQueries.whenShown(route, () => {
      cancelDeadline()
      onShown()
    }, target)
  }

  private takeToken(token: Token, isNewUser: boolean): void {
    this.calls.latestToken = token
    this.reportSoon()
    if (!isNewUser) return this.host.soon(() => this.liveQueries.retryDenied())
    this.user.value++
    this.restartViews(() => this.calls.changeUser())
    this.user.notify()
  }

  /** No listener runs while any view has an old answer. */
  private restartViews(then?: () => void): void {
    const views = [...this.views]
    const before = views.map((view) => view.get())
    this.liveQueries.together(() => views.forEach((view) => view.restart()))
    const changed = views.filter((view, at) => view.get() !== before[at])
    then?.()
    for (const view of changed) view.notify()
  }

  // The state of the connection.

  private noteError(error: SynodError<never>): void {
    this.isOutdated ||= error.code === "Outdated"
    if (error.code === "OriginRefused" || error.code === "TokenRefused") this.refusal = error
    this.reportSoon()
  }

  /** A listener must not run in the middle of a change, or during the render that has started a query. */
  private reportSoon(): void {
    if (this.isReportDue) return
    this.isReportDue = true
    this.host.soon(() => {
      this.isReportDue = false
      this.report()
    })
  }

  private report(): void {
    const { routes } = this.router
    const isOpen = routes.some((route) => route.isOpen)
    this.wasConnected ||= isOpen
    if (isOpen) this.refusal = undefined
    const { stall } = this.tokens
    const problem = routes.map((route) => route.problem).find((one) => one !== undefined) ?? this.liveQueries.outage ??
      (stall === undefined ? undefined : new SynodError<never>("NoToken", stall))
    const status = this.statusOf(problem !== undefined || (!isOpen && routes.some((route) => route.isOpening)), isOpen)
    this.listenForWaking(status !== "idle" && status !== "closed")
    const error = problem ?? this.refusal
    const last = this.connection.value
    if (last.status === status && last.error?.message === error?.message && last.isOutdated === this.isOutdated) return
    this.connection.set({ status, error, isOutdated: this.isOutdated })
  }

  private statusOf(isWaiting: boolean, isOpen: boolean): Connection["status"] {
    if (this.closed !== undefined) return "closed"
    if (this.rest?.isResting === true) return "idle"
    if (isWaiting) return this.wasConnected ? "reconnecting" : "connecting"
    return isOpen ? "connected" : "idle"
  }

  private listenForWaking(isNeeded: boolean): void {
    if (isNeeded) this.stopWaking ??= this.host.onWake(() => this.router.routes.forEach((route) => route.wake()))
    else {
      this.stopWaking?.()
      this.stopWaking = undefined
    }
  }
}
