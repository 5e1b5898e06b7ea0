/**
 * The limits of the ready-made services. Lengths are in UTF-16 units. Process groups may not import this file, so
 * theirs are in `groups/limits.ts`.
 *
 * Handlers and Schemas test all limits but those of the last section. So each decides the outcome of stored entries,
 * and must not change.
 *
 * @module
 */

/** The limits of an argument, and advice for a caller who exceeds them. */
export interface Limit {
  readonly what: string
  readonly least: number
  readonly most: number
  readonly cure: string
}

/** The limit for names of locks, elections and claims. */
export const nameLength: Limit = {
  what: "the length of a name, in UTF-16 units,",
  least: 1,
  most: 1024,
  cure: "choose another name",
}

/** The limit for the duration of a lease. */
export const timeToLive: Limit = {
  what: "the time to live of a lease, in milliseconds,",
  least: 100,
  most: 30 * 24 * 60 * 60 * 1000,
  cure: "choose another, and keep the lease alive at least three times in that period",
}

// ---------------------------------------------------------------------------------------------------------------------
// The key-value store.

export const keyLength: Limit = {
  what: "the length of a key, in UTF-16 units,",
  least: 1,
  most: 1024,
  cure: "choose another key",
}

/** The limit for a value in entries without a quota. In others, it may be as long as a call allows. */
export const valueLength: Limit = {
  what: "the length of a value, in UTF-16 units,",
  least: 0,
  most: 65_536,
  cure: "store large data elsewhere, and only its name here",
}

export const keysOfLease: Limit = {
  what: "the number of keys with one lease",
  least: 0,
  most: 1024,
  cure: "grant another lease for the rest",
}

/** The limit for a transaction's conditions, and for the writes in each branch. */
export const partsOfTransaction: Limit = {
  what: "the number of conditions or writes in a transaction",
  least: 0,
  most: 128,
  cure: "split it into several transactions",
}

export const lengthOfTransaction: Limit = {
  what: "the length of all values in a transaction, in UTF-16 units,",
  least: 0,
  most: 1_048_576,
  cure: "split it into several transactions",
}

/** The limit for the entries that a transaction returns when a condition does not hold. */
export const lengthOfFound: Limit = {
  what: "the length of the values at the conditions of a transaction that fails, in UTF-16 units,",
  least: 0,
  most: 8_388_608,
  cure: "give it fewer conditions on keys with long values",
}

export const entriesOfRange: Limit = {
  what: "the limit of a range",
  least: 1,
  most: 1000,
  cure: "read the rest from `next` on",
}

/** A range is cut when its values together reach this length, in UTF-16 units. */
export const maxRangeLength = 1_048_576

/** The limit for the whole store in entries without a quota. */
export const lengthOfStore: Limit = {
  what: "the length of the whole store, in UTF-16 units,",
  least: 0,
  most: 50_331_648,
  cure: "delete keys that are no longer needed, or store large data elsewhere",
}

/** The length that an entry or a lease counts for, apart from its key and value. */
export const entryOverhead = 128

// ---------------------------------------------------------------------------------------------------------------------
// Locks and elections.

export const claimsOfName: Limit = {
  what: "the number of claims on one name",
  least: 0,
  most: 1024,
  cure: "try again when some have ended",
}

/** A character may take up to seven in a snapshot, which must fit into one string. */
export const lengthOfClaims: Limit = {
  what: "the length of all claims of the service together, in UTF-16 units,",
  least: 0,
  most: 12_582_912,
  cure: "try again when some have ended",
}

export const ownerLength: Limit = {
  what: "the length of an owner's description, in UTF-16 units,",
  least: 0,
  most: 1024,
  cure: "say less",
}

/** The length that a claim counts for, apart from its names and its owner. */
export const claimOverhead = 128

// ---------------------------------------------------------------------------------------------------------------------
// Effect's stores.

/** The most rows that one call sweeps, so that it does not block a node. */
export const maxRowsPerCall = 1000

/** The length after which an answer takes no further rows, in UTF-16 units. */
export const maxAnswerLength = 4 * 2 ** 20

/** Stands for an infinite duration: 35,000 years. Times that far ahead are still exact integers. */
export const foreverMs = 2 ** 50

/** The length after which a page of messages takes no further rows, so that no call holds up a node. */
export const maxPageLength = 2 ** 20

/** The longest reason for the failure of a job. */
export const maxReasonLength = 2048

/** The most jobs without attempts that one call gives up. */
export const maxGivenUp = 100

/** The most executions that one call purges. Each may take a portion of steps with it. */
export const maxPurgedExecutions = 100

/** The most steps that one move deletes, and as many timers. One entry of the log may make hundreds of moves. */
export const maxDeletedSteps = 32

/** How long the result of a workflow is kept if no runner says otherwise. */
export const defaultRetentionMs = 30 * 24 * 60 * 60 * 1000

/** The setbacks in a row after which an execution is set aside. One that is interrupted has few, so that it ends soon. */
export const maxSetbacks = 10
export const maxSetbacksWhenInterrupted = 3

// ---------------------------------------------------------------------------------------------------------------------
// Limits that apply before the log, only to reads, or only where the log holds results.

/** The length after which a step of a list, a purge or a deletion takes no further rows. */
export const maxPortionLength = 2 ** 21

/** The most queues or workflows that one answer counts. Each takes a few searches per state. */
export const maxCountedNames = 200

/** While a node is full, work under way may use an eighth more than its room, and at least this many bytes. */
export const minReserveBytes = 24 * 2 ** 20

/** Nobody could renew a shorter lease in time. */
export const minLeaseMs = 100

/**
 * The maximum length of a percent-encoded name or key in a path. It exceeds what the server accepts as a request's
 * head.
 */
export const maxParamLength = 2 ** 14
