/**
 * The limits on which clients and nodes agree.
 *
 * @module
 */

// ---------------------------------------------------------------------------------------------------------------------
// These decide the outcome of stored entries, which are decoded with them. Only new rules can change them.

/** The longest name that a program makes, such as the id of a cluster, in UTF-16 units. */
export const maxNameLength = 64

/** The longest that an attempt of a transaction may last. */
export const maxAttemptMs = 60_000

/**
 * How many levels a frame of requests, or a signed bundle, may nest. Replicas accept far less, but must be able to read
 * a payload that is too deep in order to refuse it. Recursive code can still read this depth.
 */
export const maxFrameDepth = 1024

// ---------------------------------------------------------------------------------------------------------------------
// These are checked before the log, but under PBFT the backups vote by them. So all nodes need the same.

/**
 * How many levels a payload may nest. Recursive Schemas are decoded by recursion, and the available stack differs
 * between replicas and over time. Without this limit, one replica could fail to decode what another can.
 */
export const maxDepth = 128

/** The most requests in a signed bundle, and in a proposal of bundles. */
export const maxBundleRequests = 1024

/** The most bytes of UTF-8 that a bundle's text may take in a frame. That leaves room for the message around it. */
export const maxBundleBytes: number = 2 ** 20 - 2048

/** How far a proposal's time may be ahead of a backup's wall clock. */
export const maxAheadMs = 500

/** How far it may be behind. A faulty primary can shorten a lease by the sum of both. */
export const maxBehindMs = 2000

// ---------------------------------------------------------------------------------------------------------------------
// These do not concern the log.

/** How far the deadline of an attempt may lie ahead of its home's time. A client can only estimate that time. */
export const maxDeadlineMs = 300_000

/** The greatest `JsonLength` of a request's headers. */
export const maxHeadersLength = 16_384

/** The most UTF-16 units in a frame of several messages. A longer message has a frame of its own. */
export const maxSharedFrameLength = 131_072

/** A node makes and sends a longer response in pieces of about this many UTF-16 units. */
export const pieceLength = 262_144

/**
 * The longest frame with the answer of a read, or with the changes of one call, in bytes. Older clients close the
 * connection at a longer one. The answer of a call is always sent, since the call has taken effect.
 */
export const maxAnswerBytes: number = 64 * 2 ** 20

/** Where nodes may lie, the longest changes of one call, in UTF-16 units. A client holds them until a quorum agrees. */
export const maxSignedChangesLength: number = 2 ** 25

/** The fewest nodes that can outvote one that lies. */
export const minSignatories = 4
