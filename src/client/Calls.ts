/**
 * The calls and reads of a client.
 *
 * Types do not say at run time whether a procedure is read-only. So its first use is sent as a read, which a node refuses at
 * once if the procedure may write. Later calls to the same actor wait for that, and so keep their order.
 *
 * Each partition has its own session. A call whose answer was lost asks the same partition again, and moves on only when that
 * one's log has refused it. So it takes effect once, even across a split.
 *
 * @module
 */
import { invariant, violated } from "../internal/invariant.ts"
import type { Exit, Request, Response, Unavailable } from "../replicated/wire/messages.ts"
import { SynodError } from "./errors.ts"
import type { Cancel, Host } from "./Host.ts"
import { addressOf, errorOf, type Invocation, nameOf, type Result } from "./Invocation.ts"
import { maxHints } from "./limits.ts"
import type { Errand, Route } from "./Route.ts"
import type { Router } from "./Router.ts"
import { type Applicant, type Session, Sessions } from "./Sessions.ts"
import type { Shapes } from "./Shapes.ts"
import type { Owner, Token, Tokens } from "./Tokens.ts"

export interface CallParts {
  readonly host: Host
  readonly tokens: Tokens
  readonly router: Router
  readonly shapes: Shapes
  readonly timeoutMs: number
}

/** Whose call it is, and how much of its timeout is left. */
interface Terms {
  readonly owner: Owner
  readonly leftMs: number
}

/** Hears the end of a call. `writtenAt` is the route at which it has written, if it has. */
export type OnResult = (result: Result, writtenAt?: Route) => void

export class Calls {
  readonly all: Set<Call> = new Set()
  /** Whether each procedure writes, as far as the nodes have said. */
  readonly writes: Map<string, boolean> = new Map()
  /** The newest token. A call that is sent again may have outlived its first one. */
  latestToken: Token | undefined
  readonly with: CallParts
  /** By target: a call that may turn out to write, and those that wait behind it. */
  private readonly queues = new Map<string, Set<Call>>()
  private readonly sessions = new Map<Route, Sessions>()

  constructor(parts: CallParts) {
    this.with = parts
  }

  /** Returns a function that gives up. The call may take effect all the same. */
  make(invocation: Invocation, terms: Terms, onResult: OnResult): Cancel {
    const call = new Call(invocation, this, onResult)
    this.all.add(call)
    call.begin(terms)
    return () => call.end()
  }

  /** Ends the calls of the last user, and their sessions. Those that wait for a token hear of it from there. */
  changeUser(): void {
    this.queues.clear()
    for (const call of [...this.all]) if (call.token !== undefined) call.fail(userChanged(call.invocation))
    for (const sessions of this.sessions.values()) sessions.close()
  }

  close(error: SynodError<never>): void {
    this.queues.clear()
    for (const call of [...this.all]) call.fail(error)
    for (const sessions of this.sessions.values()) sessions.close()
  }

  sessionsAt(route: Route): Sessions {
    const sessions = this.sessions.get(route) ?? new Sessions(route, this.with.host)
    this.sessions.set(route, sessions)
    return sessions
  }

  /** Sends a call, unless it must wait for an earlier one. */
  enqueue(call: Call): void {
    const { target } = call.invocation
    const writes = this.writes.get(nameOf(call.invocation))
    const queue = this.queues.get(target)
    if (queue !== undefined && writes !== false) return void queue.add(call)
    if (writes === undefined) this.queues.set(target, new Set([call]))
    call.dispatch()
  }

  /** Lets the calls behind this one go on. */
  dequeue(call: Call): void {
    const { target } = call.invocation
    const queue = this.queues.get(target)
    const isFirst = queue?.values().next().value === call
    if (queue?.delete(call) !== true || !isFirst) return
    this.queues.delete(target)
    for (const next of queue) if (this.all.has(next)) this.enqueue(next)
  }
}

const userChanged = (invocation: Invocation): SynodError<never> =>
  new SynodError("UserChanged", `${nameOf(invocation)} was cancelled, because the user has changed`)

/** A call or a read, from its beginning to its result. */
class Call implements Errand, Applicant {
  kind: "call" | "read" = "read"
  token: Token | undefined
  readonly invocation: Invocation
  private route: Route | undefined
  private place: { readonly session: Session; readonly number: number } | undefined
  /** Whether an attempt has ended without a known outcome. */
  private isInDoubt = false
  private hints = 0
  private hasNewToken = false
  private cancelToken: Cancel = () => {}
  private cancelTimeout: Cancel = () => {}
  private readonly calls: Calls
  private readonly onResult: OnResult

  constructor(invocation: Invocation, calls: Calls, onResult: OnResult) {
    this.invocation = invocation
    this.calls = calls
    this.onResult = onResult
  }

  begin({ leftMs, owner }: Terms): void {
    const { host, tokens } = this.calls.with
    if (leftMs <= 0) return this.timeOut()
    this.cancelTimeout = host.after(leftMs, () => this.timeOut())
    this.cancelToken = tokens.get((token) => {
      if (token === undefined) return this.fail(userChanged(this.invocation))
      this.token = token
      this.calls.enqueue(this)
    }, owner)
  }

  /** Goes to the likely owner, in a new place. */
  dispatch(): void {
    invariant(!this.isInDoubt, "a call that may have taken effect would run again under another number")
    this.leave()
    this.kind = this.calls.writes.get(nameOf(this.invocation)) === true ? "call" : "read"
    const route = this.route = this.calls.with.router.routeOf(this.invocation)
    if (this.kind === "call") this.calls.sessionsAt(route).enter(this)
    else route.ask(this)
  }

  join(session: Session, number: number): void {
    this.place = { session, number }
    this.route?.ask(this)
  }

  readonly request = (id: number): Request => {
    const { calls: { latestToken }, invocation, isInDoubt, place } = this
    if (latestToken !== undefined && latestToken.identity === this.token?.identity) this.token = latestToken
    const token = this.token ?? violated("a call is sent before it has a token")
    const common = { id, ...addressOf(invocation), headers: { ...token.headers, ...invocation.headers } }
    if (place === undefined) return { _tag: "Query", ...common, consistency: "linearizable" }
    const { number, session: { name, settled } } = place
    return { _tag: "Call", ...common, session: name, request: number, settled, isFirst: !isInDoubt }
  }

  lapse(mayTakeEffect: boolean): void {
    this.isInDoubt ||= mayTakeEffect && this.place !== undefined
  }

  take(response: Response): void {
    switch (response._tag) {
      case "Answered":
        return this.takeExit(response.exit)
      case "Unavailable":
        return this.takeRefusal(response)
      case "NoSession":
        return this.leaveSession()
      case "Invalid":
        if (response.code === "NotReadOnly" && this.kind === "read") return this.turnIntoCall()
        // A deploy may have made the procedure read-only, and the node has no code for that.
        if (response.code === "BadRequest" && this.kind === "call" && !this.isInDoubt && this.hints++ === 0) {
          this.calls.writes.delete(nameOf(this.invocation))
          return this.dispatch()
        }
    }
    this.refuse(response)
  }

  refuse(response: Response): void {
    // Its payload is new, so only the procedure can have been accepted before.
    const isAboutPayload = response._tag === "Invalid" && response.code === "BadPayload"
    const wasAccepted = !isAboutPayload && this.calls.writes.has(nameOf(this.invocation))
    this.fail(errorOf(this.invocation, response, wasAccepted || this.calls.with.shapes.explains(response)))
  }

  /** Ends with an error which says that nothing was done, unless an attempt may have taken effect. */
  fail(error: SynodError<never>): void {
    const isUnknown = this.isInDoubt || (this.place !== undefined && this.route?.isSent(this) === true)
    const message = `${nameOf(this.invocation)} may or may not take effect: read the state before you call again`
    this.finish(isUnknown ? new SynodError("OutcomeUnknown", `${message} (${error.message})`, { cause: error }) : error)
  }

  /** Returns whether it was still under way. */
  end(): boolean {
    if (!this.calls.all.delete(this)) return false
    this.cancelTimeout()
    this.cancelToken()
    this.leave()
    this.calls.dequeue(this)
    return true
  }

  private takeExit(exit: Exit): void {
    this.place?.session.used(this.calls.with.host.nowMs())
    if (this.kind === "read") this.calls.writes.set(nameOf(this.invocation), false)
    if (exit._tag === "Failure" && exit.isDenial === true && !this.hasNewToken) return this.askWithNewToken(exit)
    if (exit._tag !== "Success") return this.finish(exit)
    // A call has taken effect, so it succeeds whatever the shape of its answer.
    if (this.kind === "call") this.finish(exit, this.route)
    else this.finish(this.calls.with.shapes.errorOf(this.invocation) ?? exit)
  }

  /** A node denies only a first attempt, so nothing was done. */
  private askWithNewToken(denial: Exit): void {
    const refused = this.token ?? violated("a call without a token was denied")
    this.hasNewToken = true
    this.leave()
    this.cancelToken = this.calls.with.tokens.replace(refused, (token) => {
      if (token === undefined) return this.finish(denial)
      this.token = token
      this.dispatch()
    })
  }

  private takeRefusal(refusal: Unavailable): void {
    const { isKept, moved } = refusal
    // The log has looked into the session first, so no earlier attempt has taken effect either.
    if (moved !== undefined || isKept === true) this.isInDoubt = false
    if (moved === undefined || this.route === undefined || this.hints++ >= maxHints) return this.refuse(refusal)
    this.calls.with.router.learn(this.invocation, moved, this.route)
    this.dispatch()
  }

  private turnIntoCall(): void {
    this.calls.writes.set(nameOf(this.invocation), true)
    this.dispatch()
    this.calls.dequeue(this)
  }

  private leaveSession(): void {
    if (this.route !== undefined && this.place !== undefined) {
      this.calls.sessionsAt(this.route).expired(this.place.session)
    }
    if (this.isInDoubt) this.fail(new SynodError("Unavailable", "its session has expired"))
    else this.dispatch()
  }

  private timeOut(): void {
    const { invocation, route, calls: { with: { router, timeoutMs, tokens } } } = this
    if (this.token === undefined && tokens.problem !== undefined) {
      return this.fail(new SynodError("NoToken", tokens.problem))
    }
    const problem = (route?.problemOf(this) ?? route?.problem ?? router.routeOf(invocation).problem)?.message ??
      "no answer came"
    if (route?.isOpen === false) router.forget(invocation)
    this.fail(new SynodError("Unavailable", `${nameOf(invocation)} has timed out after ${timeoutMs} ms: ${problem}`))
  }

  /** Gives up its number. The next call tells the replicas, so that a late copy cannot take effect after that. */
  private leave(): void {
    const { place, route } = this
    this.place = this.route = undefined
    if (route === undefined) return
    route.withdraw(this)
    place?.session.end(place.number)
    if (this.kind === "call") this.calls.sessionsAt(route).leave(this)
  }

  private finish(result: Result, writtenAt?: Route): void {
    if (this.end()) this.onResult(result, writtenAt)
  }
}
