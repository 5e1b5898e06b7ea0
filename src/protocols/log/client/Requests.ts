/**
 * Requests that wait for an answer, each with a deadline.
 *
 * @module
 */
import type { Effect } from "effect"
import { InFlight } from "../../../internal/InFlight.ts"
import { Deadlines, type Watch } from "../../../internal/time/Deadlines.ts"

/** Ends a request with its outcome. */
export type Resume<A, E> = (outcome: Effect.Effect<A, E>) => void

/** Open requests, numbered. They all have the same time for their answer. */
export class Requests<in out A, in out E> {
  private readonly waiting = new InFlight<number, Resume<A, E>>()
  private readonly deadlines: Deadlines<number>
  private lastIssued: number
  private readonly first: number
  private readonly onTimeout: Effect.Effect<A, E>

  /**
   * Numbers the requests from `first` on. A request that is older than `timeoutMs` ends with `onTimeout`. Before that,
   * `onExpired` receives the highest number that expires.
   */
  constructor(
    first: number,
    timeoutMs: number,
    watch: Watch,
    onTimeout: Effect.Effect<A, E>,
    onExpired: (upTo: number) => void = () => {},
  ) {
    this.first = first
    this.lastIssued = first - 1
    this.onTimeout = onTimeout
    this.deadlines = new Deadlines(timeoutMs, watch, (expired) => {
      // First, because a caller may open its next request as soon as this one ends.
      onExpired(expired.at(-1) ?? this.lastIssued)
      for (const request of expired) this.close(request, onTimeout)
    })
  }

  /** The last number that was issued. */
  get last(): number {
    return this.lastIssued
  }

  /** The number of the oldest open request; `undefined` if none is open. */
  get oldest(): number | undefined {
    for (const request of this.waiting.keys()) return request
    return undefined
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
  close(request: number, outcome: Effect.Effect<A, E>): void {
    const resume = this.waiting.get(request)
    if (resume === undefined) return
    this.drop(request)
    resume(outcome)
  }

  /** Ends all requests up to a number. Does nothing if that number was never issued here. */
  closeUpTo(last: number, outcome: Effect.Effect<A, E>): void {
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
