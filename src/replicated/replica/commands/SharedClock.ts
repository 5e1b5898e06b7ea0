/**
 * The service's time on a log in which every member proposes.
 *
 * @module
 */
import type { Clock } from "effect"
import { harmlessMs, maxStepMs } from "../../machine/commands/concurrent.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { gain, ServiceClock } from "../clocks.ts"

/** How the batches with one time limit the clock. It may reach `freeMs` at once, and go further only along a line. */
interface Limit {
  readonly timeMs: number
  readonly freeMs: number
  /** The line is this far above `SharedClock.fastMs`. */
  readonly offsetMs: number
}

/**
 * The service's time at one of many leaders. If each took over the time of every batch, as a follower does, the time
 * would stand still while batches travel, which is always. So this clock follows the fastest one, under a limit from
 * each applied batch: once it is more than a harmless step beyond that batch, as much real time has passed since, but
 * for a twentieth. `machine/commands/concurrent.ts` covers the batches that this replica has not applied yet.
 */
export class SharedClock extends ServiceClock {
  /** The limits of the last `maxStepMs`, oldest first. */
  private readonly recent: Array<Limit> = []
  /** One line stands for all earlier limits. */
  private earlierOffsetMs = Infinity
  private batches = 0
  private readonly machine: Pick<StateMachine, "batches" | "serviceDue">

  constructor(clock: Clock.Clock, machine: SharedClock["machine"]) {
    super(clock)
    this.machine = machine
  }

  override read(): ReturnType<ServiceClock["read"]> {
    const [{ dateMs, nowMs }, { fastMs }] = [super.read(), this]
    const mostMs = this.recent.reduce(
      (most, { freeMs, offsetMs }) => Math.min(most, Math.max(freeMs, fastMs + offsetMs)),
      fastMs + this.earlierOffsetMs,
    )
    return { nowMs: Math.min(nowMs, Math.floor(mostMs)), dateMs }
  }

  override observe(timeMs: number): void {
    const { machine: { batches, serviceDue }, recent } = this
    const [offsetMs, isNext] = [timeMs - this.fastMs, batches === this.batches + 1]
    this.batches = batches
    if (batches === 0) return
    super.observe(timeMs, "itself")
    for (let oldest; (oldest = recent[0]) !== undefined && oldest.timeMs + maxStepMs < timeMs; recent.shift()) {
      this.earlierOffsetMs = Math.min(this.earlierOffsetMs, oldest.offsetMs)
    }
    // The proposer of this time has kept to the earlier limits, and may have applied their batches long before.
    this.earlierOffsetMs = Math.max(this.earlierOffsetMs, offsetMs)
    // A snapshot hides its batches. The last ones may be a whole step back, and yet brand new.
    if (isNext) this.add({ timeMs, freeMs: harmlessMs(timeMs, serviceDue), offsetMs })
    else this.add({ timeMs, freeMs: timeMs, offsetMs: offsetMs - maxStepMs })
  }

  /** The monotonic clock, at the highest speed that the service's time may have. */
  private get fastMs(): number {
    return Math.floor(this.runMs * (1 + gain))
  }

  private add(limit: Limit): void {
    const { freeMs, offsetMs, timeMs } = this.recent.at(-1)?.timeMs === limit.timeMs && this.recent.pop() || limit
    this.recent.push({ timeMs, freeMs: Math.min(freeMs, limit.freeMs), offsetMs: Math.min(offsetMs, limit.offsetMs) })
  }
}
