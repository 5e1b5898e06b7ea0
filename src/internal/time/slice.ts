/**
 * Tells long work when to pause.
 *
 * @module
 */
import type { Clock } from "effect"
import { monotonicMs } from "./monotonicMs.ts"
import type { Timers } from "./Timers.ts"

/** Whether a slice of work has had its time. */
export type IsOver = () => boolean

/** Begins a slice that lasts `limitMs`. */
export type BeginSlice = (limitMs?: number) => IsOver

/** A node may stop for 50 ms. That leaves time for the slice's last row, and for sending what it has changed. */
const usualMs = 10

/** For work that only its own counts may end. */
export const untimed: BeginSlice = () => () => false

/** Under virtual timers, work takes no time. So a simulation repeats its slices exactly. */
export const slicesOf = ({ within }: Timers, clock: Clock.Clock): BeginSlice =>
  within === undefined ? untimed : (limitMs = usualMs) => {
    const endMs = monotonicMs(clock) + limitMs
    return () => monotonicMs(clock) > endMs
  }
