/**
 * The limits of the state machine. All but the last section decide the outcome of stored entries.
 *
 * A length in *UTF-16 units* is that of a text. An *estimated length* is the `JsonLength` of a value; a lock counts
 * with the UTF-16 units of its name.
 *
 * @module
 */
import { Schema } from "effect"

const Positive = Schema.Int.check(Schema.isGreaterThan(0))

/**
 * The limits on what replicas keep for their clients. All must keep the same, so these are part of the replicated
 * state, and the leader puts its own into the log.
 */
export const Limits = Schema.Struct({
  /** How long an unused session lives, in milliseconds of the service's time. Default: 60,000. */
  sessionTimeToLiveMs: Positive,
  /** The most open sessions. Default: 65,536. */
  sessions: Positive,
  /** The most answers that are kept of a session until its client settles them. Default: 1,024. */
  answersPerSession: Positive,
  /**
   * The total length of all kept answers, and the most that a single one may have, in UTF-16 units of JSON. A session
   * cannot make further calls while its answers take as much room as is still free. Default: 67,108,864.
   */
  answersLength: Positive,
  /** The most calls per service whose changes are kept for watches. Default: 16,384. */
  historyCalls: Positive,
  /**
   * The total estimated length of these changes per service. The topics of earlier changes may take as many UTF-16
   * units. Default: 4,194,304.
   */
  historyLength: Positive,
  /** The setting `quota` of a deployed node; see `Call.quota`. */
  quota: Schema.optionalKey(Positive),
})
export type Limits = typeof Limits.Type

/** The limits that apply until a leader sets others. */
export const standard: Limits = {
  sessionTimeToLiveMs: 60_000,
  sessions: 65_536,
  answersPerSession: 1024,
  answersLength: 67_108_864,
  historyCalls: 16_384,
  historyLength: 4_194_304,
}

/** Whether two sets of limits are equal. */
export const equals = (a: Limits, b: Limits): boolean =>
  a.sessionTimeToLiveMs === b.sessionTimeToLiveMs && a.sessions === b.sessions &&
  a.answersPerSession === b.answersPerSession && a.answersLength === b.answersLength &&
  a.historyCalls === b.historyCalls && a.historyLength === b.historyLength && a.quota === b.quota

// ---------------------------------------------------------------------------------------------------------------------
// Fixed limits. Stored entries depend on them, so only new rules can change them.

/**
 * The room of guests, as a share of `answersLength`. They get it once for sessions, and once for remembered answers.
 */
export const guestShare = 1 / 4

/** What the session of a guest counts besides its answers, in UTF-16 units. */
export const guestSessionLength = 1024

/** How long the answer to a call with a key is remembered, in milliseconds of the service's time. */
export const rememberedMs = 3_600_000

/** What such a key counts besides its answer, in UTF-16 units. */
export const rememberedKeyLength = 128

/** The most remembered answers that one batch drops. That is twice what a batch can add. */
export const maxForgottenPerBatch = 1024

/** How often one run of a handler may sleep for no time. */
export const maxRetries = 10_000

/** The most due rows that a service handles in one batch. */
export const maxDueRowsPerBatch = 256

/** How often a service may run at one due time. That is far more often than calls can make something due at once. */
export const maxRunsPerDeadline = 65_536

/** How long due rows are skipped after the first defect, in milliseconds of the service's time. */
export const skippedMs = 10_000

/**
 * The most epochs that a service retains. That is far more than the leaders during the changes that a watch may miss.
 */
export const maxEpochs = 1024

/**
 * The most ids of earlier clusters that are kept. A client that has run through more restores does not follow the last.
 */
export const maxAncestors = 4

// ---------------------------------------------------------------------------------------------------------------------
// The limits of transactions, each within one cluster. They are fixed in the same way.

/** The most calls of one transaction. */
export const maxTransactionCalls = 256

/** The most locks of one transaction. */
export const maxTransactionLocks = 4096

/** The estimated length that the locks, rows and changes of one transaction may have. */
export const maxTransactionLength = 4_194_304

/** The most open transactions. */
export const maxOpenTransactions = 4096

/** The estimated length of all open transactions at which their calls are refused. */
export const maxOpenLength = 33_554_432

/** The number of remembered aborts at which no transaction may begin. */
export const maxAbortedTransactions = 65_536

/** The most commits that a home keeps for clusters which an operator has given up. It forgets the oldest first. */
export const maxAbandonedCommits = 16_384

/** The most calls and reads that may wait for locks. */
export const maxWaiters = 8192

/** The estimated length of their locks and payloads at which no further one may wait. */
export const maxWaitersLength = 16_777_216

/** How long a plain call or a read keeps its place in the queue. After that its client must send it again. */
export const maxLockWaitMs = 3000

/** Times of expiry are rounded up to a multiple of this, in milliseconds. */
const expiryGridMs = 250

/** Rounds a time up, so that many things expire together. */
export const onGrid = (ms: number): number => Math.ceil(ms / expiryGridMs) * expiryGridMs

// ---------------------------------------------------------------------------------------------------------------------
// Limits that each node applies for itself. No stored entry depends on them.

/** The longest idempotency key that a caller may choose, in UTF-16 units. */
export const maxIdempotencyKeyLength = 255

/** An answer of this length, in UTF-16 units, is remembered only while it leaves this share of the room to shorter ones. */
export const longRememberedLength = 65_536
export const shareOfShortAnswers = 1 / 8

/** The most callers of another version with whom a call is compared. All have used its key, and begin like its caller. */
export const maxComparedCallers = 32

/** The most guesses at how an older version has described a caller, and their total length in UTF-16 units. */
export const maxGuessedCallers = 128
export const maxGuessedLength = 65_536

/**
 * A row whose own collections have more rows stays in the heap. In the store, each change would cost as much as the
 * whole row.
 */
export const maxInnerRows = 1024

/** The estimated length at which an operator's page of rows ends. */
export const pageLength = 262_144

/** The time after which such a page ends, in milliseconds. That is far within the time limit of its query. */
export const pageMs = 250

/** The most rows in such a page if the table is on the disk. A thousand, in the order of an index, took 50 ms. */
export const maxPageRowsOnDisk = 250

/** The most entries that an operator is shown of the collections within one row, or within a state. */
export const maxShownEntries = 16_384

/** The estimated length at which those end too. */
export const maxShownLength = 4_194_304

/** How deeply a state, a row, an answer or a change may nest. It does not apply to a log of commands. */
export const maxStoredDepth = 500
