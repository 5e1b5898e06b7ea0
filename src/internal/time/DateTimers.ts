/**
 * One-shot timers that fire at a date, even if the wall clock is set meanwhile. All of them share one ordinary timer.
 *
 * @module
 */
import { EventHeap } from "./EventHeap.ts"
import type { Timers } from "./Timers.ts"

/** How often to look at the wall clock while something waits for a date. No timer notices when that clock is set. */
export const lookEveryMs = 1000

export class DateTimers {
  private readonly heap = new EventHeap()
  /** The next look at the clock, and the earliest date that waited when it was planned. */
  private look: { readonly forMs: number; readonly cancel: () => void } | undefined
  private readonly after: Timers["after"]
  private readonly dateMs: () => number

  constructor(after: Timers["after"], dateMs: () => number) {
    this.after = after
    this.dateMs = dateMs
  }

  /** Calls back once the date has come. Returns a function that cancels that. */
  at(dateMs: number, callback: () => void): () => void {
    const event = this.heap.add(dateMs, callback)
    this.plan()
    return () => {
      this.heap.cancel(event)
      this.plan()
    }
  }

  /** It leaves no timer while nothing waits, since that would keep the process alive. */
  private plan(): void {
    const forMs = this.heap.nextTime()
    if (this.look !== undefined && this.look.forMs <= forMs && forMs < Infinity) return
    this.look?.cancel()
    this.look = undefined
    if (forMs === Infinity) return
    const waitMs = Math.min(Math.max(0, Math.ceil(forMs - this.dateMs())), lookEveryMs)
    this.look = { forMs, cancel: this.after(waitMs, () => this.fire()) }
  }

  private fire(): void {
    this.look = undefined
    const dateMs = this.dateMs()
    while (this.heap.nextTime() <= dateMs) this.heap.take()()
    this.plan()
  }
}
