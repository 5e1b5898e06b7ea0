/**
 * The limits of transactions, each within one cluster. Old entries depend on them, so only new rules can change them.
 * Lengths are UTF-16 units of JSON, roughly.
 *
 * @module
 */

/** The most that one transaction may have. */
export const ofOne = { calls: 256, locks: 4096, length: 4_194_304 } as const

/** The most open transactions, their length together, and the most aborted ones that are remembered. */
export const ofAll = { open: 4096, length: 33_554_432, aborted: 65_536 } as const

/** The most calls and reads that may wait for locks, and their length together. */
export const ofWaiters = { count: 8192, length: 16_777_216 } as const

/** How long a plain call or a read keeps its place in the queue. After that its client must send it again. */
export const waitMs = 3000

const gridMs = 250

/** Rounds a time up, so that many things expire together. */
export const onGrid = (ms: number): number => Math.ceil(ms / gridMs) * gridMs
