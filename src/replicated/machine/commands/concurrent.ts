/**
 * A batch that the log has placed behind others which its proposer had not seen.
 *
 * Where every member proposes, a batch seldom follows the last one that its proposer had applied. A batch in between
 * may have granted a lease only a moment ago, by a clock that is far behind. So the time may move only by a step that ends
 * no such lease.
 *
 * @module
 */
import type { Batch } from "../Batch.ts"

/** The bounds of that step. The lower one is shorter than any lease of the ready-made services. */
const minStepMs = 99
export const maxStepMs = 999

/** The latest time that ends no lease which was granted at `sinceMs` or later, if nothing is due before `dueMs`. */
export const harmlessMs = (sinceMs: number, dueMs: number): number =>
  Math.min(Math.max(Math.ceil(dueMs) - 1, sinceMs + minStepMs), sinceMs + maxStepMs)

/** The batch as it counts after so many others. It keeps its date. */
export const placed = (batch: Batch, batches: number, dueMs: number): Batch => {
  const { seen, seenMs } = batch
  if (seenMs === undefined || seen >= batches) return batch
  const nowMs = Math.min(batch.nowMs, harmlessMs(seenMs, dueMs))
  return { ...batch, seen: batches, nowMs, dateOffsetMs: (batch.dateOffsetMs ?? 0) + batch.nowMs - nowMs }
}

/**
 * Whether a batch is ignored, since its proposer had not seen all batches up to the last one of another proposer.
 *
 * The log may place a batch of a deposed leader behind batches of its successor. The batch's time may then be ahead
 * by everything that the old leader missed, and the successor's leases would end early. So it is ignored, just as a
 * transaction fails validation if it has read outdated data (Kung and Robinson, "On Optimistic Methods for Concurrency
 * Control", 1981). Where all members propose, that would starve most of them, so there `placed` lets every batch count.
 */
export const isOutdated = ({ seen }: Batch, lastOfOthers: number): boolean => seen < lastOfOthers
