/**
 * The fixed limits of the protocols. Those that users may choose are in `log/settings.ts`.
 *
 * A limit marked **Stored** decides whether stored entries are valid. All members must have the same, and it must never
 * change. No other limit changes the outcome of a stored entry.
 *
 * @module
 */

// Logs

/**
 * The length of a part of a snapshot, in UTF-16 units. One message carries one part. Under PBFT, members must cut their
 * snapshots alike.
 */
export const maxPartLength = 65_536

// Views

/** The members and learners of a view, besides learners that replace a member. */
export const maxNodes = 25

/** The vacated addresses that a view remembers. */
export const maxVacated = 64

// Primary/backup

/** The highest `missedPings`. A roster grows with it. **Stored:** the view service refuses a higher one. */
export const maxMissedPings = 100

// Atomic commitment

/** The length of the name of a transaction, in code points. */
export const maxTransactionNameLength = 256

// PBFT

/** The bundles in a batch. **Stored.** */
export const maxBundles = 64

/** The length of a bundle's ticket, in UTF-16 units. **Stored.** */
export const maxTicketLength = 256

/** The length of a digest, in UTF-16 units. A replica keeps what a liar has signed. **Stored.** */
export const maxDigestLength = 128

/** The levels that a command may nest. Hashing and encoding recurse, and must not overflow the stack. **Stored.** */
export const maxCommandDepth = 200

/** The messages of one member that may wait for the replica. */
export const maxWaitingMessages = 2048

/** Their length together, in messages of the greatest length. The last one may exceed it. */
export const maxWaitingFullMessages = 8

/** The answers that a member gets between two heartbeats, in units of `JsonLength`. The last one may exceed it. */
export const maxServedLength = 2 ** 21

/** The slots in one answer to a replica that lags. Checking them must not stop it for long. */
export const maxFetchedSlots = 64

/** The checkpoints of each kind that a replica keeps per member. */
export const maxCheckpointsPerMember = 4

/**
 * The slots that wait for the service's check: more than the watermarks let wait. If a slow check falls further behind,
 * the oldest slots are decided or given up.
 */
export const maxUncheckedSlots = 128
