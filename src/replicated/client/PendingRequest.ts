/**
 * Requests of a client to the replicas, over all their attempts.
 *
 * @module
 */
import type { Effect } from "effect"
import { InFlight } from "../../internal/InFlight.ts"
import type { Deadlines } from "../../internal/time/Deadlines.ts"
import type { Request, Response } from "../wire/messages.ts"
import type { Rejected, TokenRefused } from "./errors.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Limits how many requests a client has under way. The others wait for their turn, in order.

/** Something with a deadline. */
export interface Limited {
  /** Ends it because its time is over. */
  readonly expire: () => void
}

/**
 * Ends all whose time is over, the latest first. The latest may still be waiting for their turn, and must not start
 * when the others make room.
 */
export const expireAll = (expired: ReadonlyArray<Limited>): void => {
  for (const limited of expired.toReversed()) limited.expire()
}

/** A request with a caller. */
interface QueuedRequest extends Limited {
  /** The length of the request's JSON in UTF-16 units, roughly. */
  readonly length: number
  /** Sends the request, when its turn has come. */
  readonly begin: () => void
}

/**
 * Replicas keep at most this many answers per session, counted from the oldest call that its client still waits for.
 * They refuse further calls.
 */
const most = 1024

/** Enough to keep a network busy. With more, heartbeats on the connection would arrive too late. */
const maxLength = 2_097_152

/** The requests that are under way, and those that wait. */
export class InFlightLimiter {
  private readonly deadlines: Deadlines<Limited>
  /** Requests under way, with their number in the order of their start. */
  private readonly running = new InFlight<QueuedRequest, number>()
  private runningLength = 0
  private oldest = 0
  private next = 0
  /** Waiting requests. Each has the number of answers at the time when its deadline was set. */
  private readonly waiting = new Map<QueuedRequest, number>()
  private answers = 0
  /** Whether no answer has come since the last timeout. */
  private isStalled = false
  private isAdvancing = false
  private isClosed = false

  constructor(deadlines: Deadlines<Limited>) {
    this.deadlines = deadlines
  }

  /** Whether a few old requests keep all later ones from starting. */
  get isHeldUp(): boolean {
    return this.running.size > 0 && this.running.size <= most / 2 && !this.isStalled && this.isWindowFull
  }

  /** Whether an errand of this length would start without waiting. */
  startsAtOnce(length: number): boolean {
    return this.waiting.size === 0 && this.hasRoomFor(length)
  }

  /** Starts an errand now, or when its turn comes. Its time starts now. */
  enter(errand: QueuedRequest): void {
    this.deadlines.start(errand)
    if (this.startsAtOnce(errand.length)) this.begin(errand)
    else this.waiting.set(errand, this.answers)
  }

  /** Notes that an answer has come. */
  answered(): void {
    this.answers++
    this.isStalled = false
  }

  /** Forgets an errand whose caller has gone, or that is finished. */
  leave(errand: QueuedRequest): void {
    this.deadlines.stop(errand)
    if (this.waiting.delete(errand) || !this.running.delete(errand)) return
    this.runningLength -= errand.length
    this.advance()
  }

  /**
   * Extends the time of an errand that still waits for its turn, provided that others were answered meanwhile. Returns
   * whether it did.
   */
  extend(errand: QueuedRequest): boolean {
    const answers = this.waiting.get(errand)
    if (answers === undefined) this.isStalled = true
    if (answers === undefined || answers === this.answers || this.isClosed) return false
    this.waiting.set(errand, this.answers)
    this.deadlines.start(errand)
    return true
  }

  /** Starts no more errands, and extends none. */
  close(): void {
    this.isClosed = true
  }

  private advance(): void {
    // An errand that ends as soon as it starts calls this method again.
    if (this.isAdvancing || this.isClosed) return
    this.isAdvancing = true
    for (const [errand, answers] of this.waiting) {
      if (!this.hasRoomFor(errand.length)) break
      this.waiting.delete(errand)
      if (answers !== this.answers) this.deadlines.start(errand)
      this.begin(errand)
    }
    this.isAdvancing = false
  }

  private begin(errand: QueuedRequest): void {
    this.running.set(errand, this.next++)
    this.runningLength += errand.length
    errand.begin()
  }

  private hasRoomFor(length: number): boolean {
    if (this.running.size === 0) return true
    // One request is enough to find out whether answers come again.
    return !this.isStalled && this.runningLength + length <= maxLength && !this.isWindowFull
  }

  private get isWindowFull(): boolean {
    if (this.next - this.oldest >= most) { for (this.oldest of this.running.values()) break }
    return this.next - this.oldest >= most
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Requests of a client to the replicas, over all their attempts.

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
  readonly forget: (inquiry: PendingRequest) => void
}

/** A request of the client. It may take several attempts. */
export abstract class PendingRequest {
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
export class Question extends PendingRequest {
  readonly request: (id: number) => Request
  readonly answer: (answer: Answer) => void

  constructor(request: (id: number) => Request, answer: (answer: Answer) => void) {
    super()
    this.request = request
    this.answer = answer
  }
}

/** An inquiry with a caller and a deadline. */
export abstract class Waiting<A, E> extends PendingRequest implements QueuedRequest {
  readonly length: number
  private readonly turns: InFlightLimiter
  private readonly resume: (outcome: Effect.Effect<A, E>) => void

  constructor(length: number, turns: InFlightLimiter, resume: (outcome: Effect.Effect<A, E>) => void) {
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
