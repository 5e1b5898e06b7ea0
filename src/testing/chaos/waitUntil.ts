/**
 * Waits for a condition with a time limit that does not count time in which the processor is overloaded.
 *
 * @module
 */
import { readFileSync } from "node:fs"
import { Clock, Effect } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"

/** How often to check the condition. */
const interval = "100 millis"

/**
 * In this file Linux reports how long tasks have waited for a processor since it started. Other systems do not have it.
 */
const pressure = "/proc/pressure/cpu"

/** How long any task has waited for a processor since the computer started; 0 if the system does not report it. */
export const overloadedMs = (): number => {
  try {
    return Number(/^some .*total=(\d+)/.exec(readFileSync(pressure, "utf8"))?.[1] ?? 0) / 1000
  } catch {
    return 0
  }
}

/** How long to wait. */
export interface Limits {
  /** The limit without the time in which the processor was overloaded. */
  readonly withinMs: number
  /** The limit with all time included. */
  readonly mostMs: number
  /** A clock that advances only while the processor is overloaded. */
  readonly overloadedMs: () => number
}

/** Checks again and again until nothing is lacking. Returns what is still lacking when the time is up. */
export const waitUntil = <E, R>(
  lacking: Effect.Effect<ReadonlyArray<string>, E, R>,
  { mostMs, overloadedMs, withinMs }: Limits,
): Effect.Effect<ReadonlyArray<string>, E, R> =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const [beganMs, loadedMs] = [monotonicMs(clock), overloadedMs()]
    while (true) {
      yield* Effect.sleep(interval)
      const lacks = yield* lacking
      const passedMs = monotonicMs(clock) - beganMs
      if (lacks.length === 0 || passedMs > mostMs || passedMs - (overloadedMs() - loadedMs) > withinMs) return lacks
    }
  })
