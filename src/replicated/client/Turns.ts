/**
 * Limits how many requests a client has under way. The others wait for their turn, in order.
 *
 * @module
 */
import { InFlight } from "../../internal/InFlight.ts"
import type { Deadlines } from "../../internal/time/Deadlines.ts"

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
export interface Errand extends Limited {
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
const mostLength = 2_097_152

/** The requests that are under way, and those that wait. */
export class Turns {
  private readonly deadlines: Deadlines<Limited>
  /** Requests under way, with their number in the order of their start. */
  private readonly running = new InFlight<Errand, number>()
  private runningLength = 0
  private oldest = 0
  private next = 0
  /** Waiting requests. Each has the number of answers at the time when its deadline was set. */
  private readonly waiting = new Map<Errand, number>()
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
  enter(errand: Errand): void {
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
  leave(errand: Errand): void {
    this.deadlines.stop(errand)
    if (this.waiting.delete(errand) || !this.running.delete(errand)) return
    this.runningLength -= errand.length
    this.advance()
  }

  /**
   * Extends the time of an errand that still waits for its turn, provided that others were answered meanwhile. Returns
   * whether it did.
   */
  extend(errand: Errand): boolean {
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

  private begin(errand: Errand): void {
    this.running.set(errand, this.next++)
    this.runningLength += errand.length
    errand.begin()
  }

  private hasRoomFor(length: number): boolean {
    if (this.running.size === 0) return true
    // One request is enough to find out whether answers come again.
    return !this.isStalled && this.runningLength + length <= mostLength && !this.isWindowFull
  }

  private get isWindowFull(): boolean {
    if (this.next - this.oldest >= most) { for (this.oldest of this.running.values()) break }
    return this.next - this.oldest >= most
  }
}
