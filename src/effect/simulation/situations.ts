/**
 * The situations that simulated days of the stores should reach.
 *
 * @module
 */

/** What happens to a process. */
export const fates = ["a runner that was killed", "a runner that stalled", "a runner that was cut off"] as const
export type Fate = typeof fates[number]

export const moved = "an entity that moved to another runner"
export const repeated = "an activity that ran again"

export const ofShards: ReadonlyArray<string> = [...fates, moved]
export const ofWorkflows: ReadonlyArray<string> = [...fates, repeated]
