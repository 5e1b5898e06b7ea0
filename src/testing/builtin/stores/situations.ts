/**
 * The situations that simulated days of the stores should reach.
 *
 * @module
 */

/** What happens to a process. */
export const faults = ["a runner that was killed", "a runner that stalled", "a runner that was cut off"] as const
export type Fault = typeof faults[number]

export const moved = "an entity that moved to another runner"
export const repeated = "an activity that ran again"

export const ofShards: ReadonlyArray<string> = [...faults, moved]
export const ofWorkflows: ReadonlyArray<string> = [...faults, repeated]
