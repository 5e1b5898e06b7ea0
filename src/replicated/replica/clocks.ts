/**
 * The service's time. It is in the log, and moves only with its entries. `ServiceClock` gives a leader the time for its
 * next batch, `Ticker` proposes a batch when nobody calls, and `ReadClock` gives reads the time between entries.
 *
 * @module
 */
import { type Clock, Effect, FiberHandle, Predicate, type Scope } from "effect"
import { lookEveryMs } from "../../internal/time/DateTimers.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { ServiceInstance } from "../machine/ServiceInstance.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import { timeOf, type Timestamp } from "../machine/run/Timestamp.ts"
import type { NotLeader } from "../wire/messages.ts"
import type { Read } from "./reads/Reads.ts"

/** How much faster than the monotonic clock the service's time runs while it is behind the wall clock. */
export const gain: number = 1 / 20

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
  after({ dateMs }: Timestamp): Timestamp {
    return dateMs === undefined ? { nowMs: this.nowMs, dateMs } : this.read()
  }

  /** The present time and the wall clock, in whole milliseconds since 1970. */
  read(): Timestamp & { readonly dateMs: number } {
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

// ---------------------------------------------------------------------------------------------------------------------
// Ticks. After a crash of all nodes, the service's time continues from the last time in the log. So the leader ticks
// not only when something is due, but often enough to lose little time.

/** When to repeat a tick that may have been lost. */
const retryMs = 100

/**
 * How much time may be missing from the log: a fraction of the time left for the first lease, but no less than a
 * minimum.
 */
const [partOfTimeLeft, minOfTimeLeftMs] = [1 / 8, 1000]

/**
 * How much time may be missing from the log as a fraction of the time that this replica has run, with its own minimum.
 * Without this, leases would never expire in a cluster that crashes again and again.
 */
const [partOfTimeRun, minOfTimeRunMs] = [1 / 2, 100]

/** The most time that may be missing. An idle cluster with a lease of several days writes no more often than this. */
const maxMissingMs = 60_000

/** A timer for the next tick. */
export class Ticker {
  private isLeading = false
  private isStopped = false
  private armedMs = Infinity
  /** Whether the timer is set to repeat the tick of `armedMs`. */
  private isRepeating = false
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
    this.setAlarm?.(this.isLeading ? Math.ceil(Math.min(this.machine.serviceDue, this.dateDueMs)) : Infinity)
    if (!this.isLeading) return
    const { nextMs } = this
    // Once a tick is applied, what is due next must not wait for its repetition.
    const isTickApplied = this.isRepeating && this.machine.nowMs >= this.armedMs
    if (!(nextMs < this.armedMs) && !(isTickApplied && nextMs < this.armedMs + retryMs)) return
    this.cancel()
    this.set(nextMs, Math.max(nextMs - this.clock.nowMs, 0))
  }

  /** Stops for good. A batch that is applied later sets no timer, which would keep the process alive. */
  stop(): void {
    this.isStopped = true
    this.lead(false)
  }

  /**
   * When to tick, or to look at the wall clock again. All these times are the service's, and `Infinity` means never. That clock counts
   * whole milliseconds, so a timer for a fraction of one would fire again and again.
   */
  private get nextMs(): number {
    const { dateDueMs, timeDueMs } = this
    const lookMs = dateDueMs === Infinity ? Infinity : this.clock.nowMs + lookEveryMs
    return Math.ceil(Math.min(timeDueMs, dateDueMs, lookMs))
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
    this.isRepeating = false
    this.cancel = this.timers.after(delayMs, () => this.fire())
  }

  private fire(): void {
    // A simulated node that was busy still runs the timers that have expired meanwhile.
    if (this.isStopped) return
    this.armedMs = Infinity
    const { nowMs } = this.clock
    if (this.nextMs > nowMs) return this.arm()
    this.tick()
    this.set(nowMs, retryMs)
    this.isRepeating = true
  }
}

/** Sets the one alarm to a time of the service, or clears it with `Infinity`. */
export type SetAlarm = (atMs: number) => void

/**
 * Makes an alarm that rings when a `TestClock` reaches its time. With any other clock there is none. The ticker's timers
 * are those of the host, and do not notice when a test moves that clock.
 */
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
// The time of reads.

interface ReadClockDependencies {
  readonly self: NodeId
  readonly machine: StateMachine
  readonly clock: ServiceClock
  readonly timers: Timers
  readonly tick: () => void
}

/** A read that waits for an entry with this time or a later one. */
interface WaitingRead {
  readonly dueMs: number
  readonly read: Read
  readonly cancel: () => void
}

/** How long a read waits for overdue work. After that it runs at the last moment before that work was due. */
const overdueTimeoutMs = 1000

/** If a read has seen a time so far ahead of the log, the leader ticks. Its successor could start from the log's time. */
const tickIfAheadMs = 1000

/** Estimates the present time for a read, and makes it wait for work that is overdue. */
export class ReadClock {
  private leader: NodeId | null = null
  private readonly waiting = new Set<WaitingRead>()
  private readonly with: ReadClockDependencies

  constructor(dependencies: ReadClockDependencies) {
    this.with = dependencies
  }

  /** The time for a read of this service. It stops short of work that is due, so the state is that of this time. */
  momentOf(service: ServiceInstance): Timestamp {
    const { clock, machine } = this.with
    const present = clock.after(machine)
    const nowMs = Math.max(machine.nowMs, Math.min(present.nowMs, Math.ceil(machine.dueOf(service, present)) - 1))
    return { nowMs, dateMs: present.dateMs === undefined ? undefined : present.dateMs - (present.nowMs - nowMs) }
  }

  /** Makes a read wait for the service's overdue work, if this node leads and so can put that into the log. */
  onTime(service: ServiceInstance, read: Read): Read {
    return { onCurrent: () => this.await(service, read), onRefused: read.onRefused }
  }

  /**
   * Call it after a linearizable read that has asked for the time. Only the leader may answer it: a follower
   * that has restarted in a quiet cluster does not know how long ago the last entry was.
   */
  referral(): Omit<NotLeader, "id"> | undefined {
    const { clock, machine, self, tick } = this.with
    if (this.leader !== self) return { _tag: "NotLeader", leader: this.leader }
    if (clock.nowMs - machine.nowMs > tickIfAheadMs) tick()
    return undefined
  }

  /** Call it after a slot has been applied. */
  applied(): void {
    if (this.waiting.size === 0) return
    const { machine, tick } = this.with
    for (const waiting of [...this.waiting]) if (waiting.dueMs <= machine.nowMs) this.release(waiting)
    if (this.waiting.size > 0) tick()
  }

  /** Notes who leads; `null` if nobody is known to. */
  follow(leader: NodeId | null): void {
    this.leader = leader
    if (leader !== this.with.self) { for (const waiting of this.waiting) this.release(waiting) }
  }

  /** Refuses the waiting reads, because the replica stops. */
  stop(why: string): void {
    for (const { cancel, read } of this.waiting) {
      cancel()
      read.onRefused(why)
    }
    this.waiting.clear()
  }

  private await(service: ServiceInstance, read: Read): void {
    const { clock, machine, self, tick, timers } = this.with
    if (this.leader !== self || machine.dueOf(service, machine) === Infinity) return read.onCurrent()
    const present = clock.after(machine)
    const dueMs = machine.dueOf(service, present)
    if (dueMs > present.nowMs) return read.onCurrent()
    const waiting: WaitingRead = { dueMs, read, cancel: timers.after(overdueTimeoutMs, () => this.release(waiting)) }
    this.waiting.add(waiting)
    tick()
  }

  private release(waiting: WaitingRead): void {
    this.waiting.delete(waiting)
    waiting.cancel()
    waiting.read.onCurrent()
  }
}
