/**
 * Keeps attempts that block from beginning back to back. Their times would add up, and the process could renew no lease meanwhile.
 *
 * @module
 */
import { Clock, Effect, Fiber, Semaphore } from "effect"
import { memoize } from "effect/Function"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"

/** After an attempt has blocked its process for so long, no other begins for at least `pauseMs`. Shorter blocks add up. */
const blockedMs = 1000
const pauseMs = 250

/** A shorter start does not count. */
const noticeableMs = 25

/** The first starts of a burst are watched for a millisecond, in case they yield before they block. Watching all would slow quick jobs. */
const watchedStarts = 3

/** The pace of one process. A simulated process has a clock of its own. */
const paceOf = memoize((_: Clock.Clock) => ({
  usedMs: 0,
  quickStarts: 0,
  latestMs: -Infinity,
  pausesUntilMs: -Infinity,
  oneAtATime: Semaphore.makeUnsafe(1),
}))

const begin = Effect.fnUntraced(function* <A, R>(attempt: Effect.Effect<A, never, R>, clock: Clock.Clock) {
  const pace = paceOf(clock)
  if (pace.pausesUntilMs > monotonicMs(clock)) yield* Effect.sleep(pace.pausesUntilMs - monotonicMs(clock))
  const beganMs = monotonicMs(clock)
  const fiber = yield* Effect.forkChild(attempt, { startImmediately: true })
  if (beganMs - pace.latestMs >= noticeableMs) pace.quickStarts = 0
  pace.latestMs = beganMs
  if (pace.quickStarts++ < watchedStarts) yield* Effect.sleep(1)
  const ms = monotonicMs(clock) - beganMs
  if (ms >= noticeableMs) pace.usedMs += ms
  if (pace.usedMs >= blockedMs) {
    pace.usedMs = 0
    // After a long block, the process may have to connect again.
    pace.pausesUntilMs = beganMs + ms + Math.max(pauseMs, ms / 4)
  }
  return fiber
})

/** Runs an attempt, once it may begin. Only a block at its start counts. */
export const paced = <A, R>(attempt: Effect.Effect<A, never, R>): Effect.Effect<A, never, R> =>
  Effect.flatMap(
    Clock.Clock,
    (clock) => Effect.flatMap(paceOf(clock).oneAtATime.withPermit(begin(attempt, clock)), Fiber.join),
  )
