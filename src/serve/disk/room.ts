/**
 * How much data a disk holds.
 *
 * @module
 */

/** For the log, for the writes between two looks at the disk, and for a merge of the store's files while a checkpoint keeps the old ones. */
const reserveBytes = 2 ** 30

/** The size of a node's files at which it refuses writes. It keeps a reserve and a tenth free, but no more than two thirds. */
export const mostDiskBytes = (usedBytes: number, freeBytes: number): number =>
  Math.ceil(Math.max(0.9 * (usedBytes + freeBytes) - reserveBytes, (usedBytes + freeBytes) / 3))
