/**
 * The limits that Effect's stores apply in the processes that use them.
 * The limits of their services are in `services/limits.ts`.
 *
 * @module
 */

/** The most bytes of JSON in a payload, a result or a job: those of a call, less those of its fixed fields. */
export const maxValueBytes = 2 ** 20 - 512

/** The longest description of a workflow's failure, in UTF-16 units. */
export const maxProblemLength = 2000

/** The shortest time for which a result is kept. Callers that wait for it need time to read it. */
export const minRetentionMs = 60_000

/** The most executions of each workflow that a process runs at once, by default. */
export const defaultConcurrency = 10_000
