/**
 * The limits of the port for clients.
 *
 * @module
 */
import { maxHeadersLength, maxSharedFrameLength } from "../wire/limits.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The defaults of the option `limits`.

/** The default limit of open connections. */
export const maxConnections = 10_000

/** The longest frame, and so the longest call. */
export const maxFrameBytes: number = 2 ** 20

/** Per connection, including pings. */
export const maxFramesPerSecond = 20_000

/** The most requests of one WebSocket that wait for an answer. */
export const maxRequestsInFlight = 4096

/** The most that may wait for the reader of one WebSocket, apart from long responses. */
export const maxUnsentBytes: number = 16 * 2 ** 20

/** How long a connection may take until its first request, and a request until the end of its body. */
export const handshakeTimeoutMs = 30_000

// ---------------------------------------------------------------------------------------------------------------------
// Fixed limits for all clients.

/** The lowest setting of `frameBytes`. It leaves room for a frame in which a client sends several requests. */
export const minFrameBytes: number = 4 * maxSharedFrameLength

/**
 * An HTTP body may have so much less than a frame. It travels to the leader in one, with the other fields of a call.
 */
export const bytesBesideBody: number = 64 * 2 ** 10

/**
 * The total length of all requests and unread responses, in the units of `Scheduler.ts`. No address may hold more than
 * remains free, so one alone gets at most half.
 */
export const maxKeptLength = 67_108_864

/** All WebSockets together may have so many times `unsentBytes` unread. Beyond that, those furthest behind are closed. */
export const maxFullSockets = 16

/** One WebSocket may have so many times `unsentBytes` in long responses. The three parts of a round that it may ask for fit. */
export const maxLongShare = 12

/**
 * What one connection has unread counts at most this much towards the limits that clients share. Otherwise one long answer
 * would fill them, and any other request would fail, or end its transfer.
 */
export const maxCountedBytes: number = maxUnsentBytes

/** The unread HTTP answers of all clients together. Beyond that, the slowest readers are disconnected. */
export const maxUnreadBytes: number = 64 * 2 ** 20

/** A client that reads nothing of its HTTP answer for this long has left, or tries to fill the node's memory. */
export const unreadTimeoutMs = 15_000

/** How long an HTTP connection may wait for its next request. Most proxies keep theirs for a minute. */
export const idleTimeoutMs = 75_000

/** The idle time that clients are told. It is below `idleTimeoutMs`, so that they give up a connection first. */
export const toldIdleMs = 70_000

/** How long another node may take to answer a forwarded probe, or accept a WebSocket, whose client waits no longer. */
export const forwardTimeoutMs = 3000

/** The most requests for `/health` and `/ready` that a node forwards at once. They need no token. */
export const maxForwardedProbes = 32

/** While this many HTTP requests of a connection wait for their turn, the node does not read from it. */
export const maxPipelinedRequests = 64

/** How many connections beyond the limit may still send a request, in order to learn why they are refused. */
export const maxRefusedConnections = 64

/** How many wrong tokens of an address are answered at once. Programs may take a while to learn a new token. */
export const maxPromptGuesses = 10

/** While this many further answers to an address are delayed, the node does not check its tokens. */
export const maxDelayedGuesses = 32

/** The most addresses whose right or wrong tokens are remembered. */
export const maxAddresses = 10_000

// ---------------------------------------------------------------------------------------------------------------------
// Guests. A connection may always hold the assured amount, or as much as is still free of the shared one.

/**
 * Requests that wait for their answer. With the default limit of connections, guests cannot fill a replica's queues.
 */
export const assuredGuestRequests = 8

/** Requests of all guests together that wait for their answer. */
export const sharedGuestRequests = 4096

/** Watches and live queries. Each counts once per 1,024 UTF-16 units of its request, rounded up. */
export const assuredGuestWatches = 16

/** Watches and live queries of all guests together. */
export const sharedGuestWatches = 32_768

/** The part of `maxKeptLength` that all guests may hold, with the bytes of frames that are still arriving. */
export const maxGuestsLength: number = 24 * 2 ** 20

/** The longest request of a guest, apart from its payload, in UTF-16 units of JSON. */
export const maxEnvelopeLength: number = 2 * maxHeadersLength
