/**
 * One-shot timers with a callback. Message delays and role timers are built on them. They are real by default; a
 * simulation provides virtual ones.
 *
 * @module
 */
import { Context, type Option } from "effect"
import { EventHeap } from "./EventHeap.ts"
import { afterInput } from "./input.ts"
import { afterMicrotasks, isolated } from "./microtasks.ts"
import { within } from "./timeLimit.ts"
import { heapGrowth, processorMs } from "./usage.ts"

/** Starts one-shot timers; all delays are in milliseconds. */
export interface Timers {
  /**
   * Calls `callback` once, `delayMs` (0 or more) from now, unless cancelled first. Returns a function that cancels it.
   */
  readonly after: (delayMs: number, callback: () => void) => () => void
  /** The time in milliseconds by which they fire, if it is not Effect's. A `TestClock` stands still while real timers go on. */
  readonly clock?: () => number
  /** Stops a function that runs for too long. Virtual timers have it only on a node with time limits. */
  readonly within?: <A>(limitMs: number, run: () => A) => Option.Option<A>
  /** The part of the free heap that the function has filled which `within` has just stopped. Virtual timers lack it. */
  readonly heapGrowth?: (name?: string) => number
  /** The processor time of that function. Virtual timers lack it, since no simulated pause falls within a function. */
  readonly processorMs?: () => number
  /** Calls back once the running code has ended. Virtual timers have it only on a node with time limits. */
  readonly soon?: (callback: () => void) => void
  /** Runs a task whose time limits may cover promises: see `microtasks.ts`. Virtual timers lack it. */
  readonly isolated?: (task: () => void) => void
  /** Runs a task once the sockets have been read: see `input.ts`. Virtual timers lack it. */
  readonly afterInput?: (task: () => void) => void
}

/** `setTimeout` treats a longer delay as 0. */
const maxDelayMs = 2 ** 31 - 1

/** A pending host timer. When it fires, it runs every event that is due by then. */
interface Armed {
  readonly dueMs: number
  readonly handle: ReturnType<typeof setTimeout>
}

/**
 * Timers that start a host timer only if no pending one would fire in time. A role resets its timer with each message
 * and rarely lets it fire. A host timer for each reset would cost 1.5 µs, several times the cost of the heap.
 */
const make = (): Timers => {
  const heap = new EventHeap()
  /** The earliest is last. Those of cancelled timers still fire, and may serve other timers. */
  const armed: Array<Armed> = []

  /**
   * Makes sure that a host timer fires when the earliest event is due. With no events it clears them all, because a
   * pending host timer keeps the process alive.
   */
  const arm = () => {
    const dueMs = heap.nextTime()
    if (dueMs === Infinity) { for (const { handle } of armed.splice(0)) clearTimeout(handle) }
    if (dueMs >= (armed.at(-1)?.dueMs ?? Infinity)) return
    // Rounded up, because `setTimeout` drops the fraction and would fire too early.
    const delayMs = Math.min(maxDelayMs, Math.max(0, Math.ceil(dueMs - performance.now())))
    const own: Armed = { dueMs, handle: setTimeout(() => ring(own), delayMs) }
    armed.push(own)
  }
  const ring = (own: Armed) => {
    armed.splice(armed.indexOf(own), 1)
    const nowMs = performance.now()
    try {
      while (heap.nextTime() <= nowMs) heap.take()()
    } finally {
      arm()
    }
  }
  return {
    clock: () => performance.now(),
    within,
    heapGrowth,
    processorMs,
    soon: afterMicrotasks,
    isolated,
    afterInput,
    after: (delayMs, callback) => {
      // NaN has no place in the order of the heap, and would block all other timers.
      if (Number.isNaN(delayMs)) throw new RangeError("a timer's delay is NaN ms; pass a number from 0 up")
      const event = heap.add(performance.now() + delayMs, callback)
      arm()
      return () => {
        heap.cancel(event)
        arm()
      }
    },
  }
}

/** The current timers: real ones, unless a simulation provides others. */
export const Timers: Context.Reference<Timers> = Context.Reference<Timers>("@synod/synod/time/Timers", {
  defaultValue: make,
})
