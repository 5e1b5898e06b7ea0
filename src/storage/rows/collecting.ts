/**
 * Keeps the heap of a node small. Most rows only pass through it, but V8 waits until a heap has four times its live data.
 * Deno ignores flags that are set at run time. But V8 begins an incremental collection when much memory outside the heap is
 * claimed, and a buffer that nobody touches takes none.
 *
 * @module
 */
import { clearInterval, setInterval } from "node:timers"
import { limitsHeapGrowth, oldBytes } from "../../internal/time/usage.ts"

const checkMs = 250

/** A heap may grow by this much, or by a third of its live data if that is more. */
const slackBytes = 96 * 2 ** 20

/** Without a store, a smaller heap does no harm, and a larger one is mostly live data. More collections would only cost time. */
const isMiddling = (bytes: number): boolean => bytes > 192 * 2 ** 20 && bytes < 512 * 2 ** 20

/** The claims grow in steps until one is enough. One that is far too large makes V8 collect in a single pause. */
const [stepBytes, maxSteps] = [2 ** 27, 6]

const claim = (bytes: number): void => {
  try {
    new ArrayBuffer(bytes)
  } catch (error) {
    // Without that much address space, V8 collects by itself.
    if (!(error instanceof RangeError)) throw error
  }
}

/** Makes a function that takes the size of the heap at each check, and returns how much to claim. */
export const claims = (): (usedBytes: number, hasStore: boolean, wasCollected: boolean) => number => {
  let [limit, last, steps] = [slackBytes, 0, 0]
  return (used, hasStore, wasCollected) => {
    const slack = Math.max(slackBytes, used / 3)
    if (used < 0.95 * last) [limit, steps] = [used + slack, 0]
    // The collection has freed little, and another one right away would only stall the node.
    else if (steps === maxSteps || (steps > 0 && wasCollected)) [limit, steps] = [used + slack / 3, 0]
    last = used
    return used > limit && (hasStore || isMiddling(used)) ? ++steps * stepBytes : 0
  }
}

/** Makes a function that says whether a full collection has ended since its last call. Only such a one finalizes objects. */
const watchCollections = (): () => boolean => {
  let isCollected = true
  const registry = new FinalizationRegistry<void>(() => isCollected = true)
  return () => {
    if (!isCollected) return false
    isCollected = false
    registry.register({}, undefined)
    return true
  }
}

/** Has garbage collected sooner, until the result is called. */
export const collectSooner = (hasStore: () => boolean): () => void => {
  // Then V8 collects soon enough, and a claim while it marks would make it finish in one long pause.
  if (limitsHeapGrowth()) return () => {}
  const [next, wasCollected] = [claims(), watchCollections()]
  const timer = setInterval(() => claim(next(oldBytes(), hasStore(), wasCollected())), checkMs).unref()
  return () => clearInterval(timer)
}
