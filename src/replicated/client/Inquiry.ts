/**
 * Requests of a client to the replicas, over all their attempts.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Request, Response } from "../wire/messages.ts"
import type { Rejected, TokenRefused } from "./errors.ts"
import type { Errand, Turns } from "./Turns.ts"

/**
 * A response that settles an inquiry, or the refusal of the client's token by all nodes. Here `Unavailable` is final.
 */
export type Answer = Exclude<Response, { readonly _tag: "NotLeader" | "Unknown" }> | TokenRefused

/** The fields of `Rejected` for an answer that does not serve a request, which `what` names. */
export const rejectionOf = (answer: Answer, what: string): Pick<Rejected, "problem" | "reason"> => {
  if (answer._tag !== "Invalid") return { problem: `it answered ${answer._tag} to ${what}` }
  const { problem, reason } = answer
  return reason === undefined || reason === "Token" ? { problem } : { problem, reason }
}

/** A link that carries an inquiry. */
export interface Carrier {
  /** Drops the answer to the inquiry. */
  readonly forget: (inquiry: Inquiry) => void
}

/** A request of the client. It may take several attempts. */
export abstract class Inquiry {
  /** The link of the current attempt, and the request's number there; `undefined` between attempts. */
  at: { readonly link: Carrier; readonly id: number } | undefined
  /** Whether the caller no longer waits. */
  isOver = false

  /** Makes the request for an attempt, with the number that it has there. */
  abstract request(id: number): Request
  /** Takes an answer. Only a watch takes several. */
  abstract answer(answer: Answer): void
  /** Notes that an attempt ended without a known outcome. */
  doubt(): void {}
  /** Makes the request that cancels this one at the node, if there is one. */
  farewell?(id: number): Request | undefined

  /** Ends the inquiry: the client sends it no more, and drops its answer. */
  end(): void {
    this.isOver = true
    this.at?.link.forget(this)
  }
}

/** An inquiry of the client itself. */
export class Question extends Inquiry {
  readonly request: (id: number) => Request
  readonly answer: (answer: Answer) => void

  constructor(request: (id: number) => Request, answer: (answer: Answer) => void) {
    super()
    this.request = request
    this.answer = answer
  }
}

/** An inquiry with a caller and a deadline. */
export abstract class Waiting<A, E> extends Inquiry implements Errand {
  readonly length: number
  private readonly turns: Turns
  private readonly resume: (outcome: Effect.Effect<A, E>) => void

  constructor(length: number, turns: Turns, resume: (outcome: Effect.Effect<A, E>) => void) {
    super()
    this.length = length
    this.turns = turns
    this.resume = resume
  }

  /** Sends the request, when its turn has come. */
  abstract begin(): void
  protected abstract take(answer: Answer): void
  /** Tells the caller that no answer came in time. */
  protected abstract giveUp(): void

  answer(answer: Answer): void {
    this.turns.answered()
    this.take(answer)
  }

  expire(): void {
    if (!this.turns.extend(this)) this.giveUp()
  }

  /** Ends the inquiry because its caller has gone. */
  override end(): void {
    super.end()
    this.turns.leave(this)
  }

  /** Gives the caller the outcome. */
  protected finish(outcome: Effect.Effect<A, E>): void {
    if (this.isOver) return
    this.end()
    this.resume(outcome)
  }
}
