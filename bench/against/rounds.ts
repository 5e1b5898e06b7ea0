/**
 * As many rounds as fit into some minutes.
 *
 * @module
 */
import { type Array as Arr, Clock, Duration, Effect } from "effect"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { maxRounds } from "./ratio.ts"

/** The rest of the minutes is for the start of the bench, a last round that is slow, and the cleanup. */
const budgetMsOf = (minutes: number): number => minutes * 60_000 - 15_000

/**
 * Runs one round, and at full effort further ones while they can be expected to end in time. The time counts from
 * `beganMs` on the clock. So a slower machine gives a wider spread, and not a longer run.
 */
export const repeatRounds: <A, E, R>(
  beganMs: number,
  run: (round: number) => Effect.Effect<A, E, R>,
  minutes?: number,
) => Effect.Effect<Arr.NonEmptyReadonlyArray<A>, E, R> = Effect.fnUntraced(function* (beganMs, run, minutes = 3) {
  const endMs = beganMs + budgetMsOf(minutes)
  const most = (yield* Effort) === "full" ? maxRounds : 1
  let longestMs = 0
  const timed = Effect.fnUntraced(function* (round: number) {
    yield* progress(`round ${round + 1}`)
    const [duration, result] = yield* Effect.timed(run(round))
    longestMs = Math.max(longestMs, Duration.toMillis(duration))
    return result
  })
  const first = yield* timed(0)
  const others: Array<typeof first> = []
  for (let round = 1; round < most && (yield* Clock.currentTimeMillis) + longestMs <= endMs; round++) {
    others.push(yield* timed(round))
  }
  return [first, ...others] as const
})
