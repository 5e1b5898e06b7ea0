/**
 * The limits of a run of chaos.
 *
 * @module
 */

/** How long a cluster may take to recover once all faults have ended, in real milliseconds. */
export const recoveryMs = 30_000

/** How long a cluster may take to recover if the processor is overloaded all the time. */
export const maxRecoveryMs = 300_000

/** A liar may lead when the other faults end, and by then the timeout that replaces it may have grown to this. */
export const perLiarMs = 32_000

/** How many slots a healthy node may be behind, because some are always in flight. */
export const maxLag = 1000

/** The largest number of violations to report: one mistake may show in many places. */
export const maxViolations = 10
