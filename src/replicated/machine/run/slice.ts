/**
 * Tells long work when to pause, or stops it. A machine has no clock, so its replica provides these functions.
 *
 * @module
 */
import type { Option } from "effect"
import type { IsOver } from "../../../model/table/tree.ts"

export type { IsOver }

/** Begins a slice that lasts `limitMs`, or the usual time. */
export type BeginSlice = (limitMs?: number) => IsOver

/** For work that only its own counts may end. */
export const untimed: BeginSlice = () => () => false

/** Stops code for real, so that no `catch` or `finally` block runs. See `Timers` for its parts. */
export interface Watchdog {
  readonly clock: () => number
  readonly processorMs: () => number
  readonly within: <A>(limitMs: number, run: () => A) => Option.Option<A>
  readonly isUnderLimit: () => boolean
}
