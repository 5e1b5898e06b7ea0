/**
 * Timers for a heartbeat that cannot tell a long answer from silence.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"

/** The most that delays are multiplied by. */
const mostFactor = 16

/** How long after its last growth the factor returns to 1. */
const memoryMs = 60_000

/**
 * Timers whose delays double after each timeout that may have come too early. Otherwise a client on a slow link would
 * ask one node after another for a long answer, and never wait for its end.
 */
export class Backoff implements Timers {
  private factor = 1
  private grownMs = -Infinity
  private readonly timers: Timers
  private readonly nowMs: () => number

  constructor(timers: Timers, nowMs: () => number) {
    this.timers = timers
    this.nowMs = nowMs
  }

  readonly after: Timers["after"] = (delayMs, callback) => this.timers.after(this.current * delayMs, callback)

  grow(): void {
    this.factor = Math.min(2 * this.current, mostFactor)
    this.grownMs = this.nowMs()
  }

  private get current(): number {
    return this.nowMs() - this.grownMs < memoryMs ? this.factor : 1
  }
}
