/**
 * How much a node holds: in memory, on its disk, and in open files. Each node applies these limits by itself, so none
 * decides the outcome of stored entries. The quota does, and goes through the log; it is a setting.
 *
 * @module
 */
import process from "node:process"
import { getHeapStatistics } from "node:v8"
import { Context } from "effect"

/** The memory that a node needs without any data: for its program, and for requests in progress. */
const baseBytes = 192 * 2 ** 20

/**
 * Bytes of heap for each byte of data: the state and the log, a second state while the node reads another's snapshot, and
 * room for the garbage collector.
 */
const heapPerByte = 4

/** The most bytes of data for which a heap has room. */
export const maxBytesIn = (heapBytes: number): number => Math.max(0, Math.floor((heapBytes - baseBytes) / heapPerByte))

/** The most bytes of data for which this process has room: its heap has a limit, and so may its container. */
export const maxMemoryBytes = (): number => {
  // A system that knows no limit reports 0.
  const containerBytes = process.constrainedMemory() || Infinity
  return maxBytesIn(Math.min(getHeapStatistics().heap_size_limit, containerBytes))
}

/**
 * Tables stay in the heap while they have at most this share of `snapshotBytes` together. They are faster there, but may take more
 * memory than in the store. Simulated days lower it.
 */
export const HeapShare: Context.Reference<number> = Context.Reference("@synod/synod/serve/HeapShare", {
  defaultValue: () => 1,
})

/** The most bytes of data that a node holds. Default: as many as this process has room for. */
export const MaxMemoryBytes: Context.Reference<number> = Context.Reference("@synod/synod/serve/MostBytes", {
  defaultValue: maxMemoryBytes,
})

/**
 * For the log, for the writes between two looks at the disk, and for a merge of the store's files while a checkpoint
 * keeps the old ones.
 */
const diskReserveBytes = 2 ** 30

/**
 * The size of a node's files at which it refuses writes. It keeps a reserve and a tenth free, but no more than two
 * thirds.
 */
export const maxDiskBytes = (usedBytes: number, freeBytes: number): number =>
  Math.ceil(Math.max(0.9 * (usedBytes + freeBytes) - diskReserveBytes, (usedBytes + freeBytes) / 3))

/**
 * Open files for other uses than clients: the disk, peers, and connections that are not accepted yet or will be
 * refused.
 */
export const reservedFiles = 256

/** A node with room for fewer clients does not start. */
export const minClients = 64

/** The most bytes that a node writes to its trace per run. A busy node reaches this in a few minutes. */
export const maxTraceBytes = 256 * 1024 * 1024

/** The most characters of log that a node keeps for archives that lag, if it has room for so many bytes of data. */
export const maxBacklogIn = (memoryBytes: number): number => Math.min(256 * 2 ** 20, memoryBytes / 4)

/** A node knows of so many archives. One more replaces the one that has been silent for longest. */
export const maxArchives = 8

/** A node forgets an archive whose follower has been silent for a day. */
export const maxArchiveSilenceMs = 86_400_000

/** The longest file that a route's answer is compressed for. */
export const maxCompressedFileBytes = 16 * 2 ** 20

/** How much memory the compressed files of the open routes may take, and as much for the guarded ones. */
export const maxCompressedFilesBytes = 32 * 2 ** 20

/** The longest HTML file whose ETag is a hash of its content. */
export const maxHashedPageBytes = 2 ** 20
