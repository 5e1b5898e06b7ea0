/**
 * The limits of one client.
 *
 * @module
 */
import { maxSignedChangesLength } from "../wire/limits.ts"

/**
 * The most requests under way in a lane, counted from the oldest that has no answer. By default, replicas keep as many
 * answers per session, and refuse further calls.
 */
export const maxInFlight = 1024

/** The most lanes for one kind of request: calls, linearizable reads, or stale reads. */
export const maxLanes = 32

/**
 * The longest frame that a node may send, in bytes. The longest answer that replicas keep by default fits, with three bytes
 * for each character. A browser has its own limit.
 */
export const maxResponseBytes: number = 193 * 2 ** 20

/** An answer of this length is long. A client lets the replicas forget it at once, and not only with its next call. */
export const longAnswerLength: number = 2 ** 20

/** A client logs a warning when a watch or a live query has waited this long for a node. */
export const warnAfterMs = 30_000

/**
 * The most changes that one node may report before others confirm them, in UTF-16 units. A correct node may send its
 * whole history at once.
 */
export const maxUnconfirmedLength: number = maxSignedChangesLength

/** The most further attempts to connect through a balancer, while the first one hangs. */
export const maxSpareAttempts = 7

/** How often to repeat a request for one node, if it fails at an address that may be a balancer's. */
export const maxBalancerRetries = 10

/** After this time, a request for a status is not repeated. */
export const balancerRetryMs = 2000

/** How long a write waits to learn whether it belongs to a batch that a transaction has joined. */
export const maxBatchWaitMs = 1000
