/**
 * Limits the long payloads and results that are on their way between a worker and one partition. Its claims, its renewals and
 * all other results would queue behind them, on the connection and in the log. Actors take turns.
 *
 * @module
 */
import { Effect, Fiber, PartitionedSemaphore } from "effect"

/** The length of all long texts under way. */
const windowLength = 2 ** 20

/** A shorter text goes at once. */
const longLength = 2048

/** A request that takes longer is not on its way, but waits for a lock or a leader. */
const maxTravelMs = 1000

export class TransferWindow {
  private readonly room = PartitionedSemaphore.makeUnsafe<string>({ permits: windowLength })
  private readonly turn = PartitionedSemaphore.makeUnsafe<string>({ permits: 1 })

  /** Runs all requests for the pieces of a text. Huge ones go one by one, or they would push each other out of a node's cache. */
  inPieces<A, E>(actor: string, length: number, requests: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return length <= windowLength ? requests : this.turn.withPermits(actor, 1)(requests)
  }

  /** Runs a request that moves a text of this length for an actor, when there is room for it. */
  run<A, E>(actor: string, length: number, request: Effect.Effect<A, E>): Effect.Effect<A, E> {
    if (length < longLength) return request
    return Effect.forkChild(request).pipe(
      Effect.tap((fiber) => Effect.timeoutOption(Fiber.await(fiber), maxTravelMs)),
      this.room.withPermits(actor, Math.min(length, windowLength)),
      Effect.flatMap(Fiber.join),
    )
  }
}
