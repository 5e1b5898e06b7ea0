/**
 * How much data a node can hold in the memory of its process.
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
export const maxBytes = (): number => {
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
export const MostBytes: Context.Reference<number> = Context.Reference("@synod/synod/serve/MostBytes", {
  defaultValue: maxBytes,
})
