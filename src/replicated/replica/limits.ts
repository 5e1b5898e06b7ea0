/**
 * The limits of one replica. A request beyond them never enters the log.
 * The limits that do are those of the state machine, and some in `wire/limits.ts`.
 *
 * @module
 */

/** The greatest `JsonLength` of a payload and what middleware provides, unless the options give another. */
export const defaultMaxPayloadLength = 1_048_576

/** The most requests that wait for the log, or for their outcome. */
export const maxOpenRequests = 65_536

/** The most calls that wait for one actor, so that it leaves room for those of others. */
export const maxCallsPerActor = 16_384

/** The most reads that wait for the next read index. */
export const maxWaitingReads = 65_536

/**
 * The most watches of a connection. It may have as many live queries, and as many requests within middleware. Each
 * takes about a kilobyte.
 */
export const maxWatches = 16_384

/** How long middleware may take to let a request in. It is half of a client's default timeout. */
export const middlewareTimeoutMs = 5000

/** How many stopped runs of handlers are remembered. The oldest are forgotten first. */
export const maxOverruns = 1024

/** The most series of one gauge. */
export const maxSeries = 2000

// ---------------------------------------------------------------------------------------------------------------------
// Where nodes may lie. All lengths are in UTF-16 units.

/** The bundles that wait for the log, with an allowance for each. */
export const maxPoolLength: number = 2 ** 24

/** The latest responses, which are kept for clients whose bundle arrives after the log has it. */
export const maxRepliesLength: number = 2 ** 22

/** The requests of a connection's open watches, together. A faulty node can connect too. */
export const maxWatchesLength: number = 2 ** 24

/** The watches and the waiting requests of all connections, with an allowance for each. */
export const maxHeldLength: number = 2 ** 26

/** The answers to the reads of one batch. Its bundles share that. All nodes need the same, or their answers differ. */
export const maxReadLength: number = 2 ** 23

/** More calls than can change a service in a millisecond. A restored cluster skips to the date times this. */
export const indexesPerMs = 1000

/** How long a request waits for the data of a service to change. Proxies end silent requests after 30 seconds or more. */
export const maxVersionWaitMs = 20_000
