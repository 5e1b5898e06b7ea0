/**
 * The timeouts of a group under measurement. None of them ends while all goes well.
 *
 * @module
 */
import { Effect } from "effect"

/** Times in milliseconds. */
export interface Timing {
  /** For a log. Its election timeouts are multiples of this. */
  readonly heartbeatMs: number
  /** For the other protocols. */
  readonly patience: { readonly timeout: number; readonly backoff: number; readonly poll: number }
  /** After this long without a leader or a commit, the measurement gives up. */
  readonly limitMs: number
}

/** For machines that are near each other, in real time. The limits are longer than any pause of a busy machine. */
export const nearby: Timing = {
  heartbeatMs: 100,
  patience: { timeout: 1000, backoff: 10, poll: 1000 },
  limitMs: 30_000,
}

/**
 * For a simulated network. A commit fits between two heartbeats, even if it visits every node several times. A phase
 * that takes four times the longest round trip has failed. A proposer whose ballot is rejected waits for up to one such
 * round trip before it tries again.
 */
export const timingFor = (nodes: number, longestRoundTripMs: number): Timing => {
  const heartbeatMs = Math.max(nearby.heartbeatMs, Math.ceil(10 * nodes * longestRoundTripMs))
  return {
    heartbeatMs,
    patience: { timeout: 4 * longestRoundTripMs, backoff: longestRoundTripMs / 2, poll: 4 * longestRoundTripMs },
    limitMs: 100 * heartbeatMs,
  }
}

/** Fails with the problem if the effect does not end within the limit. */
export const inTime = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  { limitMs }: Pick<Timing, "limitMs">,
  problem: string,
): Effect.Effect<A, E | Error, R> =>
  Effect.timeoutOrElse(effect, { duration: limitMs, orElse: () => Effect.fail(new Error(problem)) })
