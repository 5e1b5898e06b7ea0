/**
 * The clocks of a simulated node. They may run too fast or too slowly, and the wall clock may be changed.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import { ActiveSet } from "./ActiveSet.ts"

interface Timer {
  /** By the node's own clock. */
  readonly dueMs: number
  readonly callback: () => void
  cancel: () => void
}

const product = (rates: ReadonlyArray<number>): number => rates.reduce((total, rate) => total * rate, 1)
const sum = (amounts: ReadonlyArray<number>): number => amounts.reduce((total, ms) => total + ms, 0)

/** The clocks of a node. Its timers fire when its own clock says so, whatever its rate was meanwhile. */
export class HardwareClock implements Timers {
  readonly #trueMs: () => number
  readonly #timers: Timers
  readonly #pending = new Set<Timer>()
  readonly #rates = new ActiveSet<number>((rates) => this.#setRate(product(rates)))
  readonly #jumps = new ActiveSet<number>((jumps) => this.#offMs = sum(jumps))
  #rate = 1
  #offMs = 0
  /** When the rate last changed, in true time and by this clock. */
  #since = { trueMs: 0, ownMs: 0 }

  /** `trueMs` returns the true time, which no fault affects. */
  constructor(trueMs: () => number, timers: Timers) {
    this.#trueMs = trueMs
    this.#timers = timers
  }

  /** Milliseconds, with fractions, on the monotonic clock. */
  get monotonicMs(): number {
    const { ownMs, trueMs } = this.#since
    return ownMs + (this.#trueMs() - trueMs) * this.#rate
  }

  /** Milliseconds, with fractions, on the wall clock. Never negative. */
  get wallMs(): number {
    return Math.max(0, this.monotonicMs + this.#offMs)
  }

  /** Multiplies the rate of both clocks: 2 is twice as fast as true time. Returns a function that ends the drift. */
  drift(rate: number): () => void {
    return this.#rates.begin(rate)
  }

  /** Sets the wall clock forward, or back if `ms` is negative. Returns a function that ends the jump. */
  jump(ms: number): () => void {
    return this.#jumps.begin(ms)
  }

  after(delayMs: number, callback: () => void): () => void {
    const timer: Timer = { dueMs: this.monotonicMs + delayMs, callback, cancel: () => {} }
    this.#pending.add(timer)
    this.#arm(timer, delayMs)
    return () => {
      this.#pending.delete(timer)
      timer.cancel()
    }
  }

  #arm(timer: Timer, delayMs: number): void {
    timer.cancel = this.#timers.after(delayMs / this.#rate, () => {
      this.#pending.delete(timer)
      timer.callback()
    })
  }

  #setRate(rate: number): void {
    this.#since = { trueMs: this.#trueMs(), ownMs: this.monotonicMs }
    this.#rate = rate
    for (const timer of this.#pending) {
      timer.cancel()
      this.#arm(timer, Math.max(0, timer.dueMs - this.#since.ownMs))
    }
  }
}
