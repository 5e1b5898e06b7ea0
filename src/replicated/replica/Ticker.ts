/**
 * Writes the time into the log when nobody calls. After a crash of all nodes, the service's time continues from the
 * last time in the log. So the leader ticks not only when something is due, but often enough to lose little time.
 *
 * @module
 */
import { type Clock, Effect, FiberHandle, Predicate, type Scope } from "effect"
import type { Timers } from "../../internal/time/Timers.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import { timeOf } from "../machine/Timestamp.ts"
import type { ServiceClock } from "./clocks.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Lets Effect's `TestClock` reach what is due. The ticker's timers are those of the host, and do not notice when a test
// moves that clock.

/** Sets the one alarm to a time of the service, or clears it with `Infinity`. */
type SetAlarm = (atMs: number) => void

/** Makes an alarm that rings when a `TestClock` reaches its time. With any other clock there is none. */
export const makeAlarm: (
  clock: Clock.Clock,
  serviceClock: ServiceClock,
  ring: () => void,
) => Effect.Effect<SetAlarm | undefined, never, Scope.Scope> = Effect.fnUntraced(
  function* (clock, serviceClock, ring) {
    if (!Predicate.hasProperty(clock, "adjust")) return undefined
    const replace = yield* FiberHandle.makeRuntime<never, never, void>()
    let setMs = Infinity
    return (atMs) => {
      if (atMs === setMs) return
      setMs = atMs
      replace(atMs === Infinity ? Effect.void : Effect.delay(Effect.sync(ring), Math.ceil(atMs) - serviceClock.nowMs))
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// Writes the time into the log when nobody calls.

/** When to repeat a tick that may have been lost. */
const retryMs = 100

/**
 * How much time may be missing from the log: a fraction of the time left for the first lease, but no less than a
 * minimum.
 */
const [partOfTimeLeft, minOfTimeLeftMs] = [1 / 8, 1000]

/**
 * The same as a fraction of the time that this replica has run, with its own minimum. Without this, leases would never
 * expire in a cluster that crashes again and again.
 */
const [partOfTimeRun, minOfTimeRunMs] = [1 / 2, 100]

/** The most time that may be missing. An idle cluster with a lease of several days writes no more often than this. */
const maxMissingMs = 60_000

/** How often the leader looks at its wall clock while a row waits for a date. No timer notices when that clock is set. */
const lookEveryMs = 1000

/** A timer for the next tick. */
export class Ticker {
  private isLeading = false
  private isStopped = false
  private armedMs = Infinity
  private cancel: () => void = () => {}
  private readonly machine: StateMachine
  private readonly clock: ServiceClock
  private readonly timers: Timers
  private readonly tick: () => void
  private readonly setAlarm: SetAlarm | undefined

  constructor(machine: StateMachine, clock: ServiceClock, timers: Timers, tick: () => void, setAlarm?: SetAlarm) {
    this.machine = machine
    this.clock = clock
    this.timers = timers
    this.tick = tick
    this.setAlarm = setAlarm
  }

  lead(isLeading: boolean): void {
    this.isLeading = isLeading && !this.isStopped
    this.cancel()
    this.armedMs = Infinity
    this.arm()
  }

  /**
   * Sets the timer again after a change of the state machine, if something is due sooner. A timer that fires too early
   * sets itself again.
   */
  arm(): void {
    this.setAlarm?.(this.isLeading ? Math.min(this.machine.serviceDue, this.dateDueMs) : Infinity)
    if (!this.isLeading) return
    const { nextMs } = this
    if (!(nextMs < this.armedMs)) return
    this.cancel()
    this.set(nextMs, Math.max(nextMs - this.clock.nowMs, 0))
  }

  /** Stops for good. A batch that is applied later sets no timer, which would keep the process alive. */
  stop(): void {
    this.isStopped = true
    this.lead(false)
  }

  /** When to tick, or to look at the wall clock again. All these times are the service's, and `Infinity` means never. */
  private get nextMs(): number {
    const { dateDueMs, timeDueMs } = this
    return dateDueMs === Infinity ? timeDueMs : Math.min(timeDueMs, dateDueMs, this.clock.nowMs + lookEveryMs)
  }

  /** When a row is due by the date, unless the wall clock is set before then. A date needs no ticks on the way. */
  private get dateDueMs(): number {
    const { dateDue } = this.machine
    return dateDue === Infinity ? Infinity : timeOf(dateDue, this.clock.after(this.machine))
  }

  /** When something expires, or too much of its time would be missing from the log. */
  private get timeDueMs(): number {
    const { due, nowMs, serviceDue } = this.machine
    if (due === undefined) return Infinity
    const missingMs = Math.min(
      Math.max((serviceDue - nowMs) * partOfTimeLeft, minOfTimeLeftMs),
      Math.max(this.clock.runMs * partOfTimeRun, minOfTimeRunMs),
      maxMissingMs,
    )
    return Math.min(due, nowMs + missingMs)
  }

  private set(atMs: number, delayMs: number): void {
    this.armedMs = atMs
    this.cancel = this.timers.after(delayMs, () => this.fire())
  }

  private fire(): void {
    this.armedMs = Infinity
    const { nowMs } = this.clock
    if (this.nextMs > nowMs) return this.arm()
    this.tick()
    this.set(nowMs, retryMs)
  }
}
