/**
 * A new process may replace one that a job has blocked, and other jobs have waited all that time. If the lost attempts began
 * again at once, those others would wait for a second block, and for a third. So they go first.
 *
 * @module
 */
import { type Clock, Effect } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"

/** The longest that lost jobs wait in a new process. */
const maxMs = 10_000

/** Their wait also ends when the process has been idle for this long. */
const idleMs = 500

/** The time in which a new process holds back the jobs that are most likely to harm it. */
export class HeadStart {
  private hasSuspect = false
  private running = 0
  /** Unset until the process first sees a job. */
  private idleFromMs: number | undefined
  private readonly endMs: number
  private readonly clock: Clock.Clock

  constructor(clock: Clock.Clock) {
    this.clock = clock
    this.endMs = monotonicMs(clock) + maxMs
  }

  /** Whether jobs that were lost once must wait. If there is a suspect, they are probably its victims. */
  get holdsLost(): boolean {
    return this.leftMs > 0 && !this.hasSuspect
  }

  /** Notes that a suspect is ready. Returns the least time that it must wait. */
  holdSuspect(): number {
    this.hasSuspect = true
    return this.leftMs
  }

  /** Runs an attempt. If that begins during the head start, the process is not idle until it ends. */
  during<A, E, R>(attempt: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const enter = Effect.sync(() => this.running++)
    const leave = Effect.sync(() => {
      this.running--
      this.idleFromMs = monotonicMs(this.clock)
    })
    return Effect.suspend(() => this.leftMs > 0 ? Effect.acquireUseRelease(enter, () => attempt, () => leave) : attempt)
  }

  private get leftMs(): number {
    const nowMs = monotonicMs(this.clock)
    const idleFromMs = this.running > 0 ? nowMs : this.idleFromMs ??= nowMs
    return Math.max(0, Math.min(this.endMs, idleFromMs + idleMs) - nowMs)
  }
}
