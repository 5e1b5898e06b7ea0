/**
 * The reads of a node's clients that wait for an answer. The request for a read index can be lost, so the node repeats it while
 * reads are waiting. Reads change nothing, so that does no harm.
 *
 * @module
 */
import { Effect } from "effect"
import type { Slot } from "../../../model/Slot.ts"
import type { Watch } from "../../../internal/time/Deadlines.ts"
import { Requests, type Resume } from "./Requests.ts"

/** The settings and surroundings of open reads. */
export interface Dependencies<out E> {
  readonly watch: Watch
  /** How long a read may wait. */
  readonly timeoutMs: number
  /** The node repeats its request when a read has waited this long; at the latest after twice this time. */
  readonly againMs: number
  /** Asks the replica of this node. Returns whether the replica's mailbox had room. */
  readonly ask: (request: number) => boolean
  /** Whether the replica forwards requests to another node. Then a request can be lost while the leader stays. */
  readonly isPassedOn: () => boolean
  /** The outcome of a read without an answer. */
  readonly unanswered: Effect.Effect<never, E>
}

/** Open reads, numbered. An answer to one read also holds for all that started before it, so one more request serves them all. */
export class OpenReads<in out E> {
  private readonly requests: Requests<Slot, E>
  private readonly with: Dependencies<E>
  private disarm: (() => void) | undefined
  /** The last number that was issued before the timer was set. */
  private lastBefore = 0

  /** Numbers the reads from `first` on. */
  constructor(first: number, dependencies: Dependencies<E>) {
    this.with = dependencies
    this.requests = new Requests<Slot, E>(first, dependencies.timeoutMs, dependencies.watch, dependencies.unanswered)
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
    for (const request of asked) this.requests.closeUpTo(request, Effect.succeed(slot))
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
    this.disarm = this.with.watch.after(this.with.againMs, () => {
      this.disarm = undefined
      const { oldest } = this.requests
      if (oldest === undefined) return
      if (oldest <= this.lastBefore && this.with.isPassedOn()) this.askAgain()
      this.arm()
    })
  }
}
