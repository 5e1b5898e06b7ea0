/**
 * The limits of jobs. Under Mencius, the first group decides the outcome of stored entries.
 *
 * @module
 */

/** How long an attempt stays with a silent worker, and how often a worker renews that lease. */
export const leaseMs = 15_000
export const renewalMs = 3000

/** After a handler has taken longer than `from`, leases are extended by twice its time, up to these bounds. */
export const extensionMs = { from: 6000, first: 60_000, afterLoss: 600_000 }

/** The extension of leases before their type of actor waits for a migration. It covers the restart of one node. */
export const deployExtensionMs = 60_000

/** A job that is lost this often is set aside, if its last attempt ran alone. One loss earlier, it becomes a suspect. */
export const maxLosses = 3

/** A job may be given back this often in a row. After that it may be what stops its workers, so each further time is a loss. */
export const maxInterruptions = 10

/** An attempt that has lasted this long is unlikely to be what has stopped its worker. */
export const harmlessAgeMs = 600_000

/** A job that is lost this often is set aside in any case. */
export const maxSharedLosses = 10

/** The longest time for which a suspect keeps other jobs out of its process, up to `maxLosses`. */
export const maxAloneMs = 12_000

/** How long a brief trial keeps other jobs out. */
export const briefAloneMs = 1000

/** Suspects begin at least so far apart. So no two are lost after the same number of renewals. */
export const staggerMs = 4000

/** The longest that a suspect waits for another to pass the age at which that was lost. */
export const maxStaggerMs = 60_000

/** The longest wait before a job that could not be read is looked at again. */
export const maxStuckMs = 10_000

/** A claim ends at so many jobs, or at this length of their payloads. Other calls change as many jobs at most. */
export const maxJobsPerCall = 256
export const fullClaimLength = 2 ** 20

/** The answer to a claim goes through the log. So a longer payload stays out of it, and its worker reads it in pieces. */
export const maxInlineLength = 2 ** 14
export const pieceLength = 2 ** 19

/** The most bytes of a payload. */
export const maxPayloadBytes = 60 * 2 ** 20

// ---------------------------------------------------------------------------------------------------------------------
// These concern only workers.

/** A worker stops an attempt this long after its last renewal. The rest of the lease covers clocks, and the time to stop. */
export const trustedMs = 13_000

/** A longer stall may cost `synod work` all its attempts. It then ends, so that it can be back before the job blocks another worker. */
export const maxWorkerStallMs = trustedMs - renewalMs

/** The most bytes of the call that reports a result, and what that call takes besides its payload. */
export const maxReportBytes = 2 ** 20
export const envelopeBytes = 256

/** A history has the times of so many latest failures, and of so many earlier ones at which a part of its Schedule ended. */
export const recentSteps = 16
export const turningSteps = 32

/** How many running Schedules a worker keeps in memory. Any other is rebuilt from its history. */
export const keptSchedules = 32_768

/** How many errors a worker keeps per job name. An error may hold a large response in a private field, which `isHuge` cannot see. */
export const keptErrors = 32
