/** A clock that tests advance by hand, and its timers. */
import { EventHeap } from "../../../src/internal/time/EventHeap.ts"

export class HandClock {
  #nowMs = 0
  readonly #timers = new EventHeap()

  readonly nowMs = (): number => this.#nowMs

  readonly after = (delayMs: number, callback: () => void): () => void => {
    const event = this.#timers.add(this.#nowMs + delayMs, callback)
    return () => this.#timers.cancel(event)
  }

  /** Lets time pass. */
  pass(ms: number): void {
    const endMs = this.#nowMs + ms
    for (let dueMs = this.#timers.nextTime(); dueMs <= endMs; dueMs = this.#timers.nextTime()) {
      this.#nowMs = Math.max(this.#nowMs, dueMs)
      this.#timers.take()()
    }
    this.#nowMs = endMs
  }

  /** Lets time pass while the process is stopped, so that its timers fire late. */
  stop(ms: number): void {
    this.#nowMs += ms
  }
}
