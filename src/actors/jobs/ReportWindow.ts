/**
 * Limits the long results that a worker has on their way to one partition. Its claims, its renewals and all other results
 * would queue behind them, on the connection and in the log. Actors take turns.
 *
 * @module
 */
import { Effect, Fiber, PartitionedSemaphore } from "effect"

/** The length of all long results under way. */
const windowLength = 2 ** 20

/** A shorter result goes at once. */
const longLength = 2048

/** A report that takes longer is not on its way, but waits for a lock or a leader. */
const maxTravelMs = 1000

export class ReportWindow {
  private readonly room = PartitionedSemaphore.makeUnsafe<string>({ permits: windowLength })

  /** Runs the report of an actor's result when there is room for it. */
  send<A, E>(actor: string, { length }: string, report: Effect.Effect<A, E>): Effect.Effect<A, E> {
    if (length < longLength) return report
    return Effect.forkChild(report).pipe(
      Effect.tap((fiber) => Effect.timeoutOption(Fiber.await(fiber), maxTravelMs)),
      this.room.withPermits(actor, Math.min(length, windowLength)),
      Effect.flatMap(Fiber.join),
    )
  }
}
