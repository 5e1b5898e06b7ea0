/**
 * Limits how long things may take.
 *
 * @module
 */
import { InFlight } from "../InFlight.ts"

/** Tells the time and sets timers. */
export interface Stopwatch {
  readonly nowMs: () => number
  /** Calls back once, unless the returned function is called first. */
  readonly after: (delayMs: number, callback: () => void) => () => void
}

/** Readings of the clock are rounded by less than this. Such an error must not delay a deadline by a whole millisecond. */
const roundingMs = 0.001

/** Deadlines that all leave the same time. The oldest expires first, so one timer serves them all. */
export class Deadlines<Key> {
  readonly allowedMs: number
  private readonly running = new InFlight<Key, number>()
  private disarm: (() => void) | undefined
  private readonly stopwatch: Stopwatch
  private readonly onExpired: (expired: ReadonlyArray<Key>) => void

  /** `onExpired` receives all keys that expire together, the oldest first. */
  constructor(allowedMs: number, stopwatch: Stopwatch, onExpired: (expired: ReadonlyArray<Key>) => void) {
    this.allowedMs = allowedMs
    this.stopwatch = stopwatch
    this.onExpired = onExpired
  }

  /** Starts the time of a key, or starts it again. */
  start(key: Key): void {
    this.running.delete(key)
    this.running.set(key, this.stopwatch.nowMs() + this.allowedMs)
    if (this.disarm === undefined) this.arm(this.allowedMs)
  }

  /** Removes the deadline of a key. */
  stop(key: Key): void {
    this.running.delete(key)
  }

  /** Removes all deadlines, and returns their keys, the oldest first. */
  stopAll(): ReadonlyArray<Key> {
    this.disarm?.()
    this.disarm = undefined
    const keys = Array.from(this.running.keys())
    this.running.clear()
    return keys
  }

  private arm(delayMs: number): void {
    this.disarm = this.stopwatch.after(delayMs, () => this.expire())
  }

  private expire(): void {
    this.disarm = undefined
    const nowMs = this.stopwatch.nowMs()
    const expired: Array<Key> = []
    for (const [key, deadlineMs] of this.running) {
      if (deadlineMs - nowMs > roundingMs) {
        // Timers may fire slightly early by this clock. Without rounding up, the next one would fire at the same instant.
        this.arm(Math.ceil(deadlineMs - nowMs - roundingMs))
        break
      }
      this.running.delete(key)
      expired.push(key)
    }
    if (expired.length > 0) this.onExpired(expired)
  }
}
