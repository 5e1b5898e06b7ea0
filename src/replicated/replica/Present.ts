/**
 * Gives reads the present time, although the time in the log moves only with its entries.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Moment } from "../machine/Moment.ts"
import type { ServiceInstance } from "../machine/ServiceInstance.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import type { NotLeader } from "../wire/messages.ts"
import type { Read } from "./Reads.ts"
import type { ServiceClock } from "./ServiceClock.ts"

/** The parts that it works with. */
export interface Dependencies {
  readonly self: NodeId
  readonly machine: StateMachine
  readonly clock: ServiceClock
  readonly timers: Timers
  readonly tick: () => void
}

/** A read that waits for an entry with this time or a later one. */
interface Waiting {
  readonly dueMs: number
  readonly read: Read
  readonly cancel: () => void
}

/** How long a read waits for overdue work. After that it runs at the last moment before that work was due. */
const patienceMs = 1000

/** If a read has seen a time so far ahead of the log, the leader ticks. Its successor could start from the log's time. */
const mostAheadMs = 1000

/** The time of reads. */
export class Present {
  private leader: NodeId | null = null
  private readonly waiting = new Set<Waiting>()
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** The time for a read of this service. It stops short of work that is due, so the state is that of this time. */
  momentOf(service: ServiceInstance): Moment {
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
    if (clock.nowMs - machine.nowMs > mostAheadMs) tick()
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
    const waiting: Waiting = { dueMs, read, cancel: timers.after(patienceMs, () => this.release(waiting)) }
    this.waiting.add(waiting)
    tick()
  }

  private release(waiting: Waiting): void {
    this.waiting.delete(waiting)
    waiting.cancel()
    waiting.read.onCurrent()
  }
}
