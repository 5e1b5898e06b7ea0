/**
 * The time that a leader puts into the log.
 *
 * @module
 */
import type { Clock } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { ServiceInstance } from "../machine/ServiceInstance.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import type { Timestamp } from "../machine/Timestamp.ts"
import type { NotLeader } from "../wire/messages.ts"
import type { Read } from "./Reads.ts"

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
// Gives reads the present time, although the time in the log moves only with its entries.

/** The parts that it works with. */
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

/** The time of reads. */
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
