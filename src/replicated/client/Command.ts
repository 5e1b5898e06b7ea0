/**
 * A call that may change the state. It takes effect once, however often the client sends it.
 *
 * @module
 */
import { Effect, type Schema } from "effect"
import * as JsonLength from "../../model/JsonLength.ts"
import type { Caller } from "../wire/Caller.ts"
import type { Call, Exit, Request } from "../wire/messages.ts"
import { type CallError, OutcomeUnknown, Rejected, SessionExpired, Unavailable } from "./errors.ts"
import { type Answer, Waiting } from "./Inquiry.ts"
import type { Route } from "./Route.ts"
import type { Session } from "./Session.ts"
import type { Member, Sessions } from "./Sessions.ts"
import type { Turns } from "./Turns.ts"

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
}

/** A call that is under way. */
export class Command extends Waiting<Exit, CallError> implements Member {
  private readonly procedure: Procedure
  private readonly sessions: Sessions
  private readonly route: Route
  private session: Session | undefined
  private number = 0
  /** Whether an attempt ended without a known outcome. */
  private isInDoubt = false

  constructor(
    procedure: Procedure,
    sessions: Sessions,
    route: Route,
    turns: Turns,
    resume: (outcome: Effect.Effect<Exit, CallError>) => void,
  ) {
    super(JsonLength.of(procedure.payload), turns, resume)
    this.procedure = procedure
    this.sessions = sessions
    this.route = route
  }

  begin(): void {
    this.sessions.ask(this)
  }

  join(session: Session): void {
    this.session = session
    this.number = session.number()
  }

  refuse(problem: string, reason?: Rejected["reason"]): void {
    const { procedure, service } = this.procedure
    // Another node may have taken the call, because nodes of different versions accept different requests.
    this.finish(
      Effect.fail(
        this.isInDoubt
          ? this.outcomeUnknown(problem)
          : new Rejected({ service, procedure, problem, ...reason && { reason } }),
      ),
    )
  }

  request(id: number): Request {
    const { guest, headers, idempotencyKey, payload, procedure, service, span } = this.procedure
    const { name: session = "", settled = 0 } = this.session ?? {}
    const isFirst = !this.isInDoubt
    const call: Call = {
      _tag: "Call",
      id,
      session,
      request: this.number,
      settled,
      service,
      procedure,
      payload,
      isFirst,
    }
    return (guest ?? headers ?? idempotencyKey ?? span) === undefined
      ? call
      : { ...call, guest, headers, idempotencyKey, span }
  }

  protected take(answer: Answer): void {
    switch (answer._tag) {
      case "Answered":
        return this.finish(Effect.succeed(answer.exit))
      case "NoSession":
        return this.leaveSession()
      case "Unavailable":
        return this.finish(
          Effect.fail(
            this.isInDoubt
              ? this.outcomeUnknown(answer.why)
              : new Unavailable({ problem: answer.why, isRefused: true }),
          ),
        )
      case "Invalid":
        return this.refuse(answer.problem, answer.reason === "Token" ? undefined : answer.reason)
      case "TokenRefused":
        return this.finish(Effect.fail(this.isInDoubt ? this.outcomeUnknown(answer.message) : answer))
      default:
        return this.refuse(`it answered ${answer._tag} to a call`)
    }
  }

  override doubt(): void {
    this.isInDoubt = true
  }

  override end(): void {
    this.sessions.forget(this)
    // The caller has gone, so the call must not take effect later. The next call tells the replicas that this one is
    // settled.
    this.session?.settle(this.number)
    super.end()
  }

  protected giveUp(): void {
    const { problem } = this.route
    const isUnknown = this.isInDoubt || this.at !== undefined
    this.finish(Effect.fail(isUnknown ? this.outcomeUnknown(problem) : new Unavailable({ problem })))
  }

  private outcomeUnknown(problem: string): OutcomeUnknown {
    const { procedure, service } = this.procedure
    return new OutcomeUnknown({ service, procedure, problem })
  }

  /** Leaves a session that has expired. The call moves to the next session if it cannot have taken effect. */
  private leaveSession(): void {
    const { procedure, service } = this.procedure
    if (this.session !== undefined) this.sessions.expired(this.session)
    if (this.isInDoubt) return this.finish(Effect.fail(new SessionExpired({ service, procedure })))
    this.session = undefined
    this.sessions.ask(this)
  }
}
