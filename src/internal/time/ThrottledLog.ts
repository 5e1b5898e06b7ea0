/**
 * Logs repeated problems at a bounded rate.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import { monotonicMs } from "./monotonicMs.ts"

/** The shortest time between two lines of one kind. A client or a peer can cause thousands of them per second. */
const intervalMs = 1000

/** Logs a line, unless one of the same kind was logged within the last second, or within `withinMs`. */
export type ThrottledLog = (kind: string, line: Effect.Effect<void>, withinMs?: number) => void

/** Makes a log. It remembers every kind, so use few kinds, and none that a client or a peer can choose. */
export const make: Effect.Effect<ThrottledLog> = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const runFork = Effect.runForkWith(yield* Effect.context<never>())
  const loggedAtMs = new Map<string, number>()
  return (kind, line, withinMs = intervalMs) => {
    const nowMs = monotonicMs(clock)
    if (nowMs - (loggedAtMs.get(kind) ?? -Infinity) < withinMs) return
    loggedAtMs.set(kind, nowMs)
    runFork(line)
  }
})
