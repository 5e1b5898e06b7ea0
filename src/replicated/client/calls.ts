/**
 * Calls and queries under way, and the sessions that make a call take effect once, however often the client sends it.
 *
 * A `PendingCall` waits for its turn at an `InFlightLimiter`, gets its number from a `Session`, and goes to the
 * `Route`. Its answer comes back to `take`.
 *
 * @module
 */
import { Effect, type Schema } from "effect"
import { invariant, violated } from "../../internal/invariant.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import type { Caller } from "../wire/calls.ts"
import { codeOfDefect } from "../wire/codes.ts"
import { tagOf } from "../wire/envelopes.ts"
import {
  type Answered,
  type Call,
  Close,
  type Exit,
  KeepAlive,
  Open,
  type Query,
  type Request,
} from "../wire/messages.ts"
import {
  type CallError,
  OutcomeUnknown,
  type QueryError,
  refused,
  Rejected,
  SessionExpired,
  Unavailable,
} from "./errors.ts"
import { longAnswerLength, maxLanes } from "./limits.ts"
import {
  type Answer,
  type InFlightLimiter,
  InternalRequest,
  PendingRequest,
  type QueuedRequest,
  type Rejection,
  rejectionOf,
  SlidingWindow,
} from "./PendingRequest.ts"
import type { Route } from "./Route.ts"

/** A procedure, its service, and its payload. */
export interface Procedure extends Caller {
  readonly service: string
  readonly procedure: string
  readonly payload: Schema.Json
  /**
   * Calls of one procedure and caller with the same key take effect once within an hour, whichever clients make them. A
   * query needs none.
   */
  readonly idempotencyKey?: string | undefined
  /** Lets the client choose the partition. Without it, the first one that it asks sends it on. */
  readonly bucketOf?: ((payload: Schema.Json) => number) | undefined
  /**
   * How much of its timeout a call has used up while it waited behind others.
   *
   * @internal
   */
  readonly waitedMs?: number | undefined
}

type Resume<A, E> = (outcome: Effect.Effect<A, E>) => void

/** A request with a caller and a deadline. */
abstract class CallerRequest<A, E> extends PendingRequest implements QueuedRequest, Movable {
  turn: number | undefined
  readonly length: number
  protected readonly procedure: Procedure
  protected lane: Lane
  private wasAnswered = false
  private cancelEarlyEnd: (() => void) | undefined
  private readonly resume: Resume<A, E>

  constructor(procedure: Procedure, lane: Lane, resume: Resume<A, E>) {
    super()
    this.length = JsonLength.of(procedure.payload)
    this.procedure = procedure
    this.lane = lane.spares?.choose(lane, procedure, this) ?? lane
    this.resume = resume
  }

  /** Starts the request's time, and lets it wait for its turn. Returns the effect that cancels it. */
  enter(): Effect.Effect<void> {
    this.lane.limiter.enter(this)
    return Effect.sync(() => this.end())
  }

  /** As `enter`, for a request that has only this much time left. */
  enterLate(leftMs: number, after: Timers["after"]): Effect.Effect<void> | void {
    if (leftMs <= 0) return this.giveUp()
    this.cancelEarlyEnd = after(leftMs, () => this.giveUp())
    return this.enter()
  }

  get isWaiting(): boolean {
    return this.turn === undefined && !this.isOver
  }

  moveTo(lane: Lane): void {
    this.lane.limiter.leave(this)
    this.lane = lane
    lane.limiter.enter(this)
  }

  /** Sends the request, when its turn has come. */
  abstract begin(): void
  protected abstract take(answer: Answer): void
  /** Tells the caller that no answer came in time. */
  protected abstract giveUp(): void

  answer(answer: Answer): void {
    this.wasAnswered = true
    this.lane.limiter.answered()
    this.take(answer)
  }

  expire(): void {
    if (!this.lane.limiter.extend(this)) this.giveUp()
  }

  /** Ends the request because its caller has gone. */
  override end(): void {
    const wasOver = this.isOver
    super.end()
    this.cancelEarlyEnd?.()
    this.lane.limiter.leave(this)
    if (!wasOver) this.lane.onLeave?.(this.wasAnswered)
  }

  /** Gives the caller the outcome. */
  protected finish(outcome: Effect.Effect<A, E>): void {
    if (this.isOver) return
    this.end()
    this.resume(outcome)
  }
}

/** A call that is under way. */
export class PendingCall extends CallerRequest<Exit, CallError> {
  private session: Session | undefined
  /** Its number in `session`. */
  private number = 0
  /** Whether an attempt ended without a known outcome. */
  private isInDoubt = false

  begin(): void {
    this.lane.sessions.ask(this)
  }

  /** Takes a number in a session, and sends the call. */
  join(session: Session): void {
    if (this.isOver) return
    invariant(!this.isInDoubt, "a call that may have taken effect would run again in another session")
    this.session = session
    this.number = session.calls.begin()
    this.lane.route.ask(this)
  }

  refuse(rejection: Rejection): void {
    const { procedure, service } = this.procedure
    // Another node may have taken the call, because nodes of different versions accept different requests.
    this.fail(new Rejected({ service, procedure, ...rejection }), rejection.problem)
  }

  request(id: number): Request {
    const { guest, headers, idempotencyKey, isLocal, payload, procedure, service, span } = this.procedure
    const session = this.session ?? violated("a call is sent before it has a session")
    const settled = session.calls.oldest
    const isFirst = !this.isInDoubt
    session.settled = settled
    const call: Call = {
      _tag: "Call",
      id,
      session: session.name,
      request: this.number,
      settled,
      service,
      procedure,
      payload,
      isFirst,
    }
    return (guest ?? headers ?? idempotencyKey ?? isLocal ?? span) === undefined
      ? call
      : { ...call, guest, headers, idempotencyKey, isLocal, span }
  }

  protected take(answer: Answer): void {
    switch (answer._tag) {
      case "Answered":
        return this.takeExit(answer.exit)
      case "NoSession":
        return this.leaveSession()
      case "Unavailable":
        // The log has looked into the session first, so no earlier attempt has taken effect either.
        if (answer.moved !== undefined || answer.isKept === true) this.isInDoubt = false
        return this.fail(refused(answer), answer.why)
      case "TokenRefused":
        return this.fail(answer, answer.message)
      default:
        return this.refuse(rejectionOf(answer, "a call"))
    }
  }

  private takeExit(exit: Exit): void {
    if (exit._tag === "Died" && codeOfDefect(exit) === "TooLarge") {
      const { procedure, service } = this.procedure
      const problem = `${exit.defect}: return less, or read it in pages`
      return this.finish(Effect.fail(new Rejected({ service, procedure, problem, code: "TooLarge" })))
    }
    if (this.session !== undefined && exit._tag !== "Died" && JsonLength.of(exit) >= longAnswerLength) {
      this.lane.sessions.release(this.session, this.number)
    }
    this.finish(Effect.succeed(exit))
  }

  override doubt(): void {
    this.isInDoubt = true
  }

  override end(): void {
    this.lane.sessions.forget(this)
    // The caller has gone, so the call must not take effect later. The next call tells the replicas that this one is
    // settled.
    this.endNumber()
    super.end()
  }

  override leaveFullSession(): boolean {
    if (this.isInDoubt || this.session === undefined || !this.lane.sessions.retire(this.session)) return false
    this.endNumber()
    this.begin()
    return true
  }

  private endNumber(): void {
    if (this.session !== undefined) this.lane.sessions.settle(this.session, this.number)
    this.session = undefined
  }

  protected giveUp(): void {
    const hindrance = this.lane.route.hindranceOf(this)
    const isUnknown = this.isInDoubt || this.at !== undefined
    this.finish(Effect.fail(isUnknown ? this.outcomeUnknown(hindrance.problem) : new Unavailable(hindrance)))
  }

  /** Fails with an error which says that nothing was done, unless an earlier attempt may have taken effect. */
  private fail(error: CallError, problem: string): void {
    this.finish(Effect.fail(this.isInDoubt ? this.outcomeUnknown(problem) : error))
  }

  private outcomeUnknown(problem: string): OutcomeUnknown {
    const { procedure, service } = this.procedure
    return new OutcomeUnknown({ service, procedure, problem })
  }

  /** Leaves a session that has expired. The call moves to the next session if it cannot have taken effect. */
  private leaveSession(): void {
    const { procedure, service } = this.procedure
    if (this.session !== undefined) this.lane.sessions.expired(this.session)
    if (this.isInDoubt) return this.finish(Effect.fail(new SessionExpired({ service, procedure })))
    this.endNumber()
    this.begin()
  }
}

/**
 * A linearizable read sees everything that was acknowledged before it began. A stale read sees the present state of one
 * replica.
 */
export type Consistency = Query["consistency"]

/** The error for an answer that does not serve a query. */
export const queryErrorOf = (answer: Answer, { procedure, service }: Procedure): QueryError => {
  if (answer._tag === "TokenRefused") return answer
  if (answer._tag === "Unavailable") return refused(answer)
  return new Rejected({ service, procedure, ...rejectionOf(answer, "a query") })
}

/** A read that is under way. */
export class PendingQuery extends CallerRequest<Answered, QueryError> {
  private readonly consistency: Consistency
  private isSent = false

  constructor(procedure: Procedure, consistency: Consistency, lane: Lane, resume: Resume<Answered, QueryError>) {
    super(procedure, lane, resume)
    this.consistency = consistency
  }

  begin(): void {
    this.lane.route.ask(this)
  }

  request(id: number): Request {
    this.isSent = true
    return { _tag: "Query", id, ...this.procedure, consistency: this.consistency }
  }

  override answerLate(answer: Answer): void {
    if (!this.isOver) this.answer(answer)
  }

  protected take(answer: Answer): void {
    this.finish(answer._tag === "Answered" ? Effect.succeed(answer) : Effect.fail(queryErrorOf(answer, this.procedure)))
  }

  protected giveUp(): void {
    const hindrance = this.lane.route.hindranceOf(this)
    // A change of the members needs no session, because it is safe to repeat.
    const mayTakeEffect = this.isSent && tagOf(this.procedure) === "ChangeMembers"
    this.finish(Effect.fail(new Unavailable({ ...hindrance, ...mayTakeEffect && { mayTakeEffect } })))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Sessions. The client opens one for the first call, keeps it alive, and replaces it when it has expired.

/** An open session. */
interface Session {
  /** The name that the replicas gave it. */
  readonly name: string
  /** The numbers of its calls. One ends when it is answered or given up, and the replicas may then forget its answer. */
  readonly calls: SlidingWindow
  /** The latest call has told the replicas that they may forget the answers below this number. */
  settled: number
}

/** How long the replicas keep a long answer for a client that makes no further call. */
const releaseMs = 250

/** How many times the client uses its session within the time after which an unused session expires. */
const keepAlivesPerLife = 3

/** How long a closing client waits until its session is closed. After that the session expires by itself. */
const closeTimeout = "1 second"

/** The session of a client, if one is open. */
export class Sessions {
  private readonly route: Route
  private readonly after: Timers["after"]
  private current: Session | undefined
  /** A full session that takes no more calls, and is closed after its last one. */
  private retired: Session | undefined
  private opening: PendingRequest | undefined
  private waiting = new Set<PendingCall>()
  private cancelKeepAlive: () => void = () => {}
  private cancelRelease: () => void = () => {}
  private pendingKeepAlive: PendingRequest | undefined

  constructor(route: Route, after: Timers["after"]) {
    this.route = route
    this.after = after
  }

  /** Sends a call in a session, and opens one first if necessary. */
  ask(call: PendingCall): void {
    if (this.current !== undefined) return call.join(this.current)
    this.waiting.add(call)
    if (this.opening !== undefined) return
    this.opening = new InternalRequest((id) => Open({ id }), (answer) => this.opened(answer))
    this.route.ask(this.opening)
  }

  /** Forgets a call whose caller has gone. */
  forget(call: PendingCall): void {
    this.waiting.delete(call)
  }

  /**
   * Takes a full session out of use, if a waiting call keeps it from settling later ones. Returns whether it is out of use. Only
   * one is at a time, so that a client cannot take all the room for answers.
   */
  retire(session: Session): boolean {
    if (session === this.current && session.calls.hasGaps && this.retired === undefined) {
      this.leave()
      this.retired = session
    }
    return session !== this.current
  }

  /** Ends the number of a call. */
  settle(session: Session, number: number): void {
    session.calls.end(number)
    if (session !== this.retired || session.calls.size > 0) return
    this.retired = undefined
    this.route.ask(new InternalRequest((id) => Close({ id, session: session.name })))
  }

  /** Leaves a session that the replicas no longer know. */
  expired(session: Session): void {
    if (session === this.current) this.leave()
  }

  /**
   * Lets the replicas forget the long answer to a call, since all sessions share their room. The next call would do that.
   * If none comes, this closes the session, which nodes of every version understand.
   */
  release(session: Session, number: number): void {
    if (session !== this.current) return
    this.cancelRelease()
    this.cancelRelease = this.after(releaseMs, () => {
      if (session.settled > number) return
      if (session.calls.size > 0) return this.release(session, number)
      this.leave()
      this.route.ask(new InternalRequest((id) => Close({ id, session: session.name })))
    })
  }

  /** Stops opening a session or keeping it alive, without telling the replicas. */
  abandon(): void {
    this.opening?.end()
    this.retired = undefined
    this.leave()
  }

  /** Closes the session, if one is open and a replica can be reached. */
  readonly close: Effect.Effect<void> = Effect.suspend(() => {
    const session = this.current?.name
    this.abandon()
    if (session === undefined || !this.route.isOpen) return Effect.void
    return Effect.ignore(Effect.timeout(
      Effect.callback<void>((resume) => {
        this.route.ask(new InternalRequest((id) => Close({ id, session }), () => resume(Effect.void)))
      }),
      closeTimeout,
    ))
  })

  private opened(answer: Answer): void {
    this.opening = undefined
    const { waiting } = this
    this.waiting = new Set()
    if (answer._tag === "TokenRefused") return waiting.forEach((call) => call.answer(answer))
    if (answer._tag !== "Opened") return waiting.forEach((call) => call.refuse(rejectionOf(answer, "Open")))
    const session = { name: answer.session, calls: new SlidingWindow(), settled: 0 }
    this.current = session
    this.keepAlive(session, answer.timeToLiveMs / keepAlivesPerLife)
    for (const call of waiting) call.join(session)
  }

  private keepAlive(session: Session, intervalMs: number): void {
    this.cancelKeepAlive = this.after(intervalMs, () => {
      this.keepAlive(session, intervalMs)
      // The last request is still under way, and repeats until it is answered.
      if (this.pendingKeepAlive !== undefined) return
      this.pendingKeepAlive = new InternalRequest((id) => KeepAlive({ id, session: session.name }), ({ _tag }) => {
        this.pendingKeepAlive = undefined
        if (_tag === "NoSession") this.expired(session)
      })
      this.route.ask(this.pendingKeepAlive)
    })
  }

  private leave(): void {
    this.cancelKeepAlive()
    this.cancelRelease()
    this.pendingKeepAlive?.end()
    this.pendingKeepAlive = undefined
    this.current = undefined
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Lets requests pass those that wait for locks. A lane holds only so many requests, counted from its oldest, so one that
// waits would soon stop all others, and with them the commit that it waits for.

/** The limit on requests under way, the session of the calls among them, and their way to a node. */
export interface Lane {
  readonly route: Route
  readonly limiter: InFlightLimiter
  readonly sessions: Sessions
  /** Other lanes that a request may use when this one is full. */
  readonly spares?: { readonly choose: (usual: Lane, procedure: Procedure, request: Movable) => Lane }
  /** Set by `spares`, for one request. Called when that ends. */
  readonly onLeave?: (wasAnswered: boolean) => void
}

/** A request that may change its lane for as long as it has not begun. */
export interface Movable {
  readonly length: number
  readonly isWaiting: boolean
  readonly moveTo: (lane: Lane) => void
}

/** The lanes for one kind of request. Nearly every client needs only the first. */
export class Lanes {
  /** Invariant: `all.length <= maxLanes`. */
  readonly all: Array<Lane> = []
  private readonly make: () => Lane

  constructor(make: () => Lane) {
    this.make = make
  }

  /**
   * The lane for a request outside a transaction. If that lane is full, the request waits, which protects the nodes.
   * But it skips a lane that only a few old requests hold up.
   */
  get forPlain(): Lane {
    for (const lane of this.all) if (!lane.limiter.isHeldUp) return lane
    return this.another()
  }

  /** The lane for a request that must not wait here. Those ahead of a transaction's may wait for its locks. */
  withoutWait(length: number): Lane {
    for (const lane of this.all) if (lane.limiter.startsAtOnce(length)) return lane
    return this.another()
  }

  private another(): Lane {
    const last = this.all.at(maxLanes - 1)
    if (last !== undefined) return last
    const lane = this.make()
    this.all.push(lane)
    return lane
  }
}
