/**
 * A request of a client over all its attempts, and the limit on how many are under way.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import type { Deadlines } from "../../internal/time/Deadlines.ts"
import { codeOfRejection } from "../wire/codes.ts"
import type { RefusalCode, Request, Response } from "../wire/messages.ts"
import type { Rejected, TokenRefused } from "./errors.ts"
import { maxInFlight } from "./limits.ts"

/**
 * A response that settles a request, or the refusal of the client's token by all nodes. Here `Unavailable` is final.
 */
export type Answer = Exclude<Response, { readonly _tag: "NotLeader" | "Unknown" }> | TokenRefused

/** What the error `Rejected` says besides the name of the procedure. */
export type Rejection = Pick<Rejected, "problem" | "reason" | "code">

/** The fields of `Rejected` for an answer that does not serve a request, which `what` names. */
export const rejectionOf = (answer: Answer, what: string): Rejection => {
  if (answer._tag !== "Invalid") return { problem: `it answered ${answer._tag} to ${what}`, code: "BadRequest" }
  const { problem, reason } = answer
  return { problem, ...reason !== undefined && reason !== "Token" && { reason }, code: codeOfRejection(answer) }
}

/** Why a request has no answer yet. It has a code if a node has refused the request with one. */
export interface Hindrance {
  readonly problem: string
  readonly code?: RefusalCode
}

/** One attempt of a request: the link that carries it, and its id there. */
export interface Attempt {
  readonly link: { readonly forget: (pending: PendingRequest) => void }
  readonly id: number
}

/** A request of the client. It may take several attempts. */
export abstract class PendingRequest {
  /** The attempt under way; `undefined` between attempts. */
  at: Attempt | undefined
  /** Whether the caller no longer waits. */
  isOver = false
  /** How long it has paused by itself so far. */
  pausedMs = 0
  /** The latest refusal after which it was sent again. */
  refusedBy: Hindrance | undefined

  /** Makes the request for an attempt, with the number that it has there. */
  abstract request(id: number): Request
  /** Takes an answer. Only a watch takes several. */
  abstract answer(answer: Answer): void
  /** Notes that an attempt ended without a known outcome. */
  doubt(): void {}
  /** Notes that an attempt has ended for any reason, and that the route is about to send it again. */
  lapse?(): void
  /** Notes that the node of an attempt is silent. Returns whether this request may be the cause, and must be waited for. */
  outwaitsSilence?(inRow: number | undefined): boolean
  /** Takes the answer to an attempt that the route has left. Only a read can use that. */
  answerLate?(answer: Answer): void
  /** Sends it in another session, if that is safe and would help. Returns whether it has. */
  leaveFullSession?(): boolean
  /** Makes the request that cancels this one at the node, if there is one. */
  cancellation?(id: number): Request | undefined

  /** Ends the request: the client sends it no more, and drops its answer. */
  end(): void {
    this.isOver = true
    this.at?.link.forget(this)
  }
}

/** A request of the client itself. */
export class InternalRequest extends PendingRequest {
  readonly request: (id: number) => Request
  readonly answer: (answer: Answer) => void

  constructor(request: (id: number) => Request, answer: (answer: Answer) => void = () => {}) {
    super()
    this.request = request
    this.answer = answer
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Limits how many requests a client has under way. The others wait for their turn, in order.

/** Numbers requests as they begin, and finds the oldest that has not ended. If they end in order, it stores nothing. */
export class SlidingWindow {
  /** The lowest number that has not ended. Invariant: `oldest <= next`. */
  oldest = 0
  next = 0
  /** Invariant: `oldest < number < next` for each of these. */
  private readonly endedEarly = new Set<number>()

  /** How many have begun and not ended. */
  get size(): number {
    return this.next - this.oldest - this.endedEarly.size
  }

  /** Whether some have ended before an older one. */
  get hasGaps(): boolean {
    return this.endedEarly.size > 0
  }

  begin(): number {
    return this.next++
  }

  end(number: number): void {
    invariant(number < this.next, "a request has ended that never began")
    if (number > this.oldest) this.endedEarly.add(number)
    else if (number === this.oldest) this.oldest++
    while (this.endedEarly.size > 0 && this.endedEarly.delete(this.oldest)) this.oldest++
  }
}

/** Something with a deadline. */
export interface Expiring {
  /** Ends it because its time is over. */
  readonly expire: () => void
}

/**
 * Ends all whose time is over, the latest first. The latest may still be waiting for their turn, and must not start
 * when the others make room.
 */
export const expireAll = (expired: ReadonlyArray<Expiring>): void => {
  for (const expiring of expired.toReversed()) expiring.expire()
}

/** A request with a caller. */
export interface QueuedRequest extends Expiring {
  /** Its number among the limiter's running requests; `undefined` before and after. Only the limiter sets it. */
  turn: number | undefined
  /** The `JsonLength` of its payload. */
  readonly length: number
  /** Sends the request, when its turn has come. */
  readonly begin: () => void
}

/** The requests that are under way, and those that wait. */
export class InFlightLimiter {
  private readonly deadlines: Deadlines<Expiring>
  private readonly running = new SlidingWindow()
  /** Invariant: `runningLength <= maxInFlightLength`, unless only one request runs. */
  private runningLength = 0
  /** Waiting requests. Each has the number of answers at the time when its deadline was set. */
  private readonly waiting = new Map<QueuedRequest, number>()
  private answers = 0
  /** The requests with lower turns had begun before the latest answer came. */
  private nextAtAnswer = 0
  /** Whether a request has timed out, and no answer has come since it began. Otherwise only its actor may be slow. */
  private isStalled = false
  private isAdvancing = false
  private isClosed = false

  constructor(deadlines: Deadlines<Expiring>) {
    this.deadlines = deadlines
  }

  /** Whether a few old requests keep all later ones from starting. */
  get isHeldUp(): boolean {
    return this.running.size > 0 && this.running.size <= maxInFlight / 2 && !this.isStalled && this.isWindowFull
  }

  /** Whether a request of this length would start without waiting. */
  startsAtOnce(length: number): boolean {
    return this.waiting.size === 0 && this.hasRoomFor(length)
  }

  /** Starts a request now, or when its turn comes. Its time starts now. */
  enter(request: QueuedRequest): void {
    this.deadlines.start(request)
    if (this.startsAtOnce(request.length)) this.begin(request)
    else this.waiting.set(request, this.answers)
  }

  /** Notes that an answer has come. */
  answered(): void {
    this.answers++
    this.nextAtAnswer = this.running.next
    this.isStalled = false
  }

  /** Forgets a request whose caller has gone, or that is finished. */
  leave(request: QueuedRequest): void {
    this.deadlines.stop(request)
    if (request.turn === undefined) return void this.waiting.delete(request)
    this.running.end(request.turn)
    request.turn = undefined
    this.runningLength -= request.length
    this.advance()
  }

  /**
   * Extends the time of a request that still waits for its turn, provided that others were answered meanwhile. Returns
   * whether it did.
   */
  extend(request: QueuedRequest): boolean {
    const answers = this.waiting.get(request)
    if (request.turn !== undefined && request.turn >= this.nextAtAnswer) this.isStalled = true
    if (answers === undefined || answers === this.answers || this.isClosed) return false
    this.waiting.set(request, this.answers)
    this.deadlines.start(request)
    return true
  }

  /** Starts no more requests, and extends none. */
  close(): void {
    this.isClosed = true
  }

  private advance(): void {
    // A request that ends as soon as it starts calls this method again.
    if (this.isAdvancing || this.isClosed) return
    this.isAdvancing = true
    for (const [request, answers] of this.waiting) {
      if (!this.hasRoomFor(request.length)) break
      this.waiting.delete(request)
      if (answers !== this.answers) this.deadlines.start(request)
      this.begin(request)
    }
    this.isAdvancing = false
  }

  private begin(request: QueuedRequest): void {
    request.turn = this.running.begin()
    this.runningLength += request.length
    request.begin()
  }

  private hasRoomFor(length: number): boolean {
    if (this.running.size === 0) return true
    // One request is enough to find out whether answers come again.
    return !this.isStalled && this.runningLength + length <= knobs.maxInFlightLength && !this.isWindowFull
  }

  private get isWindowFull(): boolean {
    return this.running.next - this.running.oldest >= maxInFlight
  }
}
