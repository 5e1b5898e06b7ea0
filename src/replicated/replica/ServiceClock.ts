/**
 * The time that a leader puts into the log.
 *
 * @module
 */
import type { Clock } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Moment } from "../machine/Moment.ts"

/** How much faster than the monotonic clock the service's time runs while it is behind the wall clock. */
const gain = 1 / 20

/**
 * The service's time at a leader. It starts from the time in the log, and advances with the monotonic clock. The wall
 * clock only sets the very first time, and speeds the time up slowly if it is behind. So no lease and no session ends
 * early by more than a twentieth of its length, whichever node leads and however clocks are set. This rests on a rule
 * of the state machine: a leader's time counts only if the leader had applied the batches of all earlier leaders.
 */
export class ServiceClock {
  /** The latest known time, and the reading of the monotonic clock at that moment. */
  private known: { readonly timeMs: number; readonly atMs: number } | undefined
  private readonly clock: Clock.Clock
  private readonly beganMs: number

  constructor(clock: Clock.Clock) {
    this.clock = clock
    this.beganMs = monotonicMs(clock)
  }

  /** How long this replica has run. */
  get runMs(): number {
    return monotonicMs(this.clock) - this.beganMs
  }

  /** The present time, in whole milliseconds since 1970. */
  get nowMs(): number {
    return this.read().nowMs
  }

  /** The present moment, for a log that has reached this one. It has a date only if the log has. */
  after({ dateMs }: Moment): Moment {
    return dateMs === undefined ? { nowMs: this.nowMs, dateMs } : this.read()
  }

  /** The present time and the wall clock, in whole milliseconds since 1970. */
  read(): Moment & { readonly dateMs: number } {
    const wallMs = this.clock.currentTimeMillisUnsafe()
    const nowMs = monotonicMs(this.clock)
    const { atMs, timeMs } = this.known ?? { atMs: nowMs, timeMs: wallMs }
    const passedMs = nowMs - atMs
    const paceMs = timeMs + passedMs
    // The gain counts only from the last reading. Otherwise, setting the wall clock forward would add the gain for all
    // the time before.
    this.known = { atMs: nowMs, timeMs: Math.max(paceMs, Math.min(wallMs, paceMs + passedMs * gain)) }
    return { nowMs: Math.floor(this.known.timeMs), dateMs: Math.floor(wallMs) }
  }

  /**
   * Notes the time in the log; 0 means that there is none yet. A time from another replica replaces this one's, even if
   * it is behind, because leases depend on it. This replica's own time is already old when it is applied, so it never
   * sets this clock back.
   */
  observe(timeMs: number, by: "itself" | "another"): void {
    if (timeMs === 0) return
    const nowMs = monotonicMs(this.clock)
    const { known } = this
    const paceMs = known === undefined || by === "another" ? timeMs : known.timeMs + nowMs - known.atMs
    this.known = { atMs: nowMs, timeMs: Math.max(paceMs, timeMs) }
  }
}
