/**
 * A call of a read-only procedure.
 *
 * @module
 */
import { Effect } from "effect"
import * as JsonLength from "../../model/JsonLength.ts"
import * as Members from "../wire/members.ts"
import type { Answered, Query as QueryMessage, Request } from "../wire/messages.ts"
import type { Procedure } from "./Command.ts"
import { type QueryError, Rejected, Unavailable } from "./errors.ts"
import { type Answer, rejectionOf, Waiting } from "./Inquiry.ts"
import type { Route } from "./Route.ts"
import type { Turns } from "./Turns.ts"

/**
 * A linearizable read sees everything that was acknowledged before it began. A stale read sees the present state of one
 * replica.
 */
export type Consistency = QueryMessage["consistency"]

/** A read that is under way. */
export class Query extends Waiting<Answered, QueryError> {
  private readonly procedure: Procedure
  private readonly consistency: Consistency
  private readonly route: Route
  private isSent = false

  constructor(
    procedure: Procedure,
    consistency: Consistency,
    route: Route,
    turns: Turns,
    resume: (outcome: Effect.Effect<Answered, QueryError>) => void,
  ) {
    super(JsonLength.of(procedure.payload), turns, resume)
    this.procedure = procedure
    this.consistency = consistency
    this.route = route
  }

  begin(): void {
    this.route.ask(this)
  }

  request(id: number): Request {
    this.isSent = true
    return { _tag: "Query", id, ...this.procedure, consistency: this.consistency }
  }

  protected take(answer: Answer): void {
    if (answer._tag === "Answered") return this.finish(Effect.succeed(answer))
    if (answer._tag === "TokenRefused") return this.finish(Effect.fail(answer))
    if (answer._tag === "Unavailable") return this.finish(Effect.fail(new Unavailable({ problem: answer.why })))
    const { procedure, service } = this.procedure
    this.finish(Effect.fail(new Rejected({ service, procedure, ...rejectionOf(answer, "a query") })))
  }

  protected giveUp(): void {
    const { isSent, procedure: { procedure, service }, route: { problem } } = this
    // A change of the members travels as a query, because it is safe to repeat.
    const mayTakeEffect = isSent && service === Members.service && procedure === "Advance"
    this.finish(Effect.fail(new Unavailable({ problem, ...mayTakeEffect && { mayTakeEffect } })))
  }
}
