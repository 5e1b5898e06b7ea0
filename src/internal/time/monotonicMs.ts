/**
 * Measures elapsed time, unaffected by changes to the wall clock.
 *
 * @module
 */
import type { Clock } from "effect"

/** Milliseconds, with fractions, on the monotonic clock. Only the difference between two readings has a meaning. */
export const monotonicMs = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
