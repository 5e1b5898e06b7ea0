/**
 * The times that several parts of the scheduler share.
 *
 * @module
 */

/** The longest run after which a leader is still sure to lead. It is half an election timeout. */
export const briefMs = 250

/** A run that is expected to take this long gets a hold at once. Any other is stopped after `briefMs`. */
export const heldMs = 0.8 * briefMs

/** A run of an election timeout may change the leader. */
export const deposingMs = 2 * briefMs

/** Whether a run takes at most half as long as another. */
export const isMuchShorter = (ms: number, thanMs: number): boolean => 2 * ms <= thanMs

/** The time that clients need to find the next leader. */
const searchMs = 300

/** The least time that quick work gets after a slow run. */
export const settlingMsAfter = (runMs: number): number => runMs < deposingMs ? 0 : searchMs

/** If a stop comes this late, the whole process may have been paused. */
export const lateMs = 250

/** The time limit of an actor on probation. */
export const shortMs = 50

/** Runs that come or are due within this time have come together. */
export const togetherMs = 100
