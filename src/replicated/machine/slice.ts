/**
 * Tells long work when to pause. A machine has no clock, so its replica provides these functions.
 *
 * @module
 */

/** Whether a slice of work has had its time. */
export type IsOver = () => boolean

/** Begins a slice that lasts `limitMs`, or the usual time. */
export type BeginSlice = (limitMs?: number) => IsOver

/** For work that only its own counts may end. */
export const untimed: BeginSlice = () => () => false
