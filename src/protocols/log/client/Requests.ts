/**
 * The requests of a log's clients: their checks, and those that wait for an answer, each with a deadline.
 *
 * @module
 */
import { Exit, type Schema } from "effect"
import { InFlight } from "../../../internal/InFlight.ts"
import { Deadlines, type Stopwatch } from "../../../internal/time/Deadlines.ts"
import { isJson } from "../../../model/Json.ts"
import type { Slot } from "../../../model/Slot.ts"
import { maxPartLength } from "../../limits.ts"

/** Throws if the command is not JSON, whatever its type says. Other replicas would read something else, and differ. */
export const checkCommand = (command: Schema.Json): void => {
  if (!isJson(command)) {
    throw new TypeError(
      "the command is not JSON: use null, booleans, finite numbers, strings, arrays and plain objects",
    )
  }
}

/** Throws a RangeError that names the fault, unless this can be a snapshot of a log that is decided up to `decidedEnd`. */
export const checkSnapshot = (
  { end, parts }: { readonly end: Slot; readonly parts: ReadonlyArray<{ readonly length: number }> },
  decidedEnd: Slot,
): void => {
  if (end > decidedEnd) {
    throw new RangeError(
      `the snapshot covers the slots below ${end}, but the log is decided only up to ${decidedEnd}; cover fewer slots`,
    )
  }
  if (parts.length === 0) throw new RangeError("the snapshot has no parts; give at least one, which may be empty")
  const long = parts.find(({ length }) => length > maxPartLength)
  if (long !== undefined) {
    throw new RangeError(
      `a part of the snapshot has length ${long.length}, and ${maxPartLength} is the limit; split it`,
    )
  }
}

export type Resume<A, E> = (outcome: Exit.Exit<A, E>) => void

/** Open requests, numbered. They all have the same time for their answer. */
export class Requests<in out A, in out E> {
  private readonly waiting = new InFlight<number, Resume<A, E>>()
  private readonly deadlines: Deadlines<number>
  private lastIssued: number
  private readonly first: number
  private readonly onTimeout: Exit.Exit<A, E>

  /**
   * Numbers the requests from `first` on. A request that is older than `timeoutMs` ends with `onTimeout`. Before that,
   * `onExpired` receives the highest number that expires.
   */
  constructor(
    first: number,
    timeoutMs: number,
    stopwatch: Stopwatch,
    onTimeout: Exit.Exit<A, E>,
    onExpired: (upTo: number) => void = () => {},
  ) {
    this.first = first
    this.lastIssued = first - 1
    this.onTimeout = onTimeout
    this.deadlines = new Deadlines(timeoutMs, stopwatch, (expired) => {
      // First, because a caller may open its next request as soon as this one ends.
      onExpired(expired.at(-1) ?? this.lastIssued)
      for (const request of expired) this.close(request, onTimeout)
    })
  }

  get last(): number {
    return this.lastIssued
  }

  /** The number of the oldest open request; `undefined` if none is open. */
  get oldest(): number | undefined {
    return this.waiting.keys().next().value
  }

  /** Issues a number that no request has. */
  issue(): number {
    return ++this.lastIssued
  }

  /** Opens a request and returns its number. */
  open(resume: Resume<A, E>): number {
    const request = this.issue()
    this.waiting.set(request, resume)
    this.deadlines.start(request)
    return request
  }

  /** Ends a request. Does nothing if it is no longer open. */
  close(request: number, outcome: Exit.Exit<A, E>): void {
    const resume = this.waiting.get(request)
    if (resume === undefined) return
    this.drop(request)
    resume(outcome)
  }

  /** Ends all requests up to a number. Does nothing if that number was never issued here. */
  closeUpTo(last: number, outcome: Exit.Exit<A, E>): void {
    if (last < this.first || last > this.lastIssued) return
    for (const request of this.waiting.keys()) {
      if (request > last) return
      this.close(request, outcome)
    }
  }

  /** Forgets a request whose caller has gone. */
  drop(request: number): void {
    this.waiting.delete(request)
    this.deadlines.stop(request)
  }

  /** Ends all requests, and the timer. */
  stop(): void {
    this.deadlines.stopAll()
    for (const request of this.waiting.keys()) this.close(request, this.onTimeout)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The reads of a node's clients that wait for an answer. The request for a read index can be lost, so the node repeats it while
// reads are waiting. Reads change nothing, so that does no harm.

/** The settings and surroundings of open reads. */
interface OpenReadsDependencies<out E> {
  readonly stopwatch: Stopwatch
  /** How long a read may wait. */
  readonly timeoutMs: number
  /** The node repeats its request when a read has waited this long; at the latest after twice this time. */
  readonly againMs: number
  /** Asks the replica of this node. Returns whether the replica's mailbox had room. */
  readonly ask: (request: number) => boolean
  /** Whether the replica forwards requests to another node. Then a request can be lost while the leader stays. */
  readonly isPassedOn: () => boolean
  /** The outcome of a read without an answer. */
  readonly unanswered: Exit.Exit<never, E>
}

/** Open reads, numbered. An answer to one read also holds for all that started before it, so one more request serves them all. */
export class OpenReads<in out E> {
  private readonly requests: Requests<Slot, E>
  private readonly with: OpenReadsDependencies<E>
  private disarm: (() => void) | undefined
  /** The last number that was issued before the timer was set. */
  private lastBefore = 0

  /** Numbers the reads from `first` on. */
  constructor(first: number, dependencies: OpenReadsDependencies<E>) {
    this.with = dependencies
    this.requests = new Requests<Slot, E>(
      first,
      dependencies.timeoutMs,
      dependencies.stopwatch,
      dependencies.unanswered,
    )
  }

  /** Starts a read. Call the returned function to give it up. */
  open(resume: Resume<Slot, E>): () => void {
    const request = this.requests.open(resume)
    if (!this.with.ask(request)) this.requests.close(request, this.with.unanswered)
    if (this.disarm === undefined) this.arm()
    return () => this.requests.drop(request)
  }

  /** Takes an answer. It may also be to requests from before a restart. */
  answered(slot: Slot, asked: ReadonlyArray<number>): void {
    for (const request of asked) this.requests.closeUpTo(request, Exit.succeed(slot))
  }

  /** The replica had no room for a request. */
  refused(request: number): void {
    this.requests.close(request, this.with.unanswered)
  }

  /** Repeats the request, because there is a leader, and it may be a new one. */
  askAgain(): void {
    if (this.requests.oldest !== undefined) this.with.ask(this.requests.issue())
  }

  /** Ends all reads, and the timer. */
  stop(): void {
    this.disarm?.()
    this.requests.stop()
  }

  private arm(): void {
    this.lastBefore = this.requests.last
    this.disarm = this.with.stopwatch.after(this.with.againMs, () => {
      this.disarm = undefined
      const { oldest } = this.requests
      if (oldest === undefined) return
      if (oldest <= this.lastBefore && this.with.isPassedOn()) this.askAgain()
      this.arm()
    })
  }
}
