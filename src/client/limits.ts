/**
 * The limits and times of a page's client.
 *
 * @module
 */

/** How long a call or a read may take, unless the option `timeoutMs` says otherwise. */
export const defaultTimeoutMs = 10_000

/** The most calls under way in a session, counted from the oldest. Replicas keep as many answers. */
export const maxCallsInFlight = 1024

/** A node is pinged once it has been silent for this long, and then has as long again to answer. */
export const quietMs = 2000

/** How long a socket may take to open. */
export const connectMs = 3000

/** Those two times double whenever one runs out, up to this factor. A slow network looks like a silent node. */
export const maxPatience = 8

/** How long after that the times return to their usual length. */
export const patienceMemoryMs = 30_000

/** The pauses before a refused request is sent again, and before another attempt to connect. */
export const pauseMs = { first: 20, refused: 250, disconnected: 3000 }

/** How long a node may be of no use, before a balancer gets the chance to choose another. */
export const redialMs = 1000

/** After an answer, so many attempts to connect need no pause. */
export const maxRedials = 4

/** One hint per split is enough. More mean that partitions disagree. */
export const maxHints = 16

/** For how many actors the client remembers the partition. */
export const maxOwners = 4096

/** How many parts of rounds a node may send ahead. */
export const partsAhead = 3

/** How long live queries wait for one that has no answer, and a call for those of other partitions. */
export const maxHoldMs = 2000

/** How often to ask a node that does not push its answers. */
export const pollMs = 500

/** How long a live query runs on without a listener. React unmounts and mounts again, and so does a router. */
export const lingerMs = 2000

/** If splits add more pages to a list than this, the last ones are dropped. A flood of rows must not fill the memory. */
export const maxSplits = 64

/** How long a closing socket may take. */
export const closeMs = 1000

/** The longest name of a node, also with its partition in front. */
export const maxViaLength = 64
