/**
 * Finds out whether the replica is up to date, without an entry in the log: when a linearizable read may run, how old
 * the answer to a stale one may be, and whether watches must go elsewhere.
 *
 * @module
 */
import { type Clock, Effect } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import type { Timers } from "../../../internal/time/Timers.ts"
import type { ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import { maxWaitingReads } from "../limits.ts"

/** A read that waits until the state is up to date. */
export interface Read {
  readonly onCurrent: () => void
  readonly onRefused: (why: string) => void
}

/** Reads that were confirmed together. */
interface Confirmed {
  /** The reads may run when all slots below this one are applied. */
  readonly slot: number
  /** When the log was asked. Everything decided before that is below `slot`. */
  readonly askedMs: number
  readonly reads: ReadonlyArray<Read>
}

/** How often to ask the log for the age of the state while stale reads come in. */
const probeEveryMs = 100

/** How long a read waits for this replica to catch up. After that another replica can answer sooner. */
const lagMs = 1000

/**
 * Reads by read index (Ongaro's dissertation 6.4). One question to the log serves all waiting reads, and only one
 * question is open at a time.
 */
export class Reads {
  private waiting: Array<Read> = []
  /** The reads for which the log is being asked. */
  private asking: ReadonlyArray<Read> = []
  private confirmed: Array<Confirmed> = []
  private isAsking = false
  private askedMs = -Infinity
  /** The state contains at least everything that was decided before this time. */
  private currentMs = -Infinity
  private appliedEnd = 0
  private readonly log: ReplicatedLogService
  private readonly clock: Clock.Clock
  private readonly timers: Timers
  private readonly forkSoon: (effect: Effect.Effect<void>) => void

  /** `forkSoon` runs an effect on its own fiber, at the end of this turn of the event loop. */
  constructor(
    log: ReplicatedLogService,
    clock: Clock.Clock,
    timers: Timers,
    forkSoon: (effect: Effect.Effect<void>) => void,
  ) {
    this.log = log
    this.clock = clock
    this.timers = timers
    this.forkSoon = forkSoon
  }

  /** Whether any read waits. */
  get isUnderWay(): boolean {
    return this.waiting.length + this.asking.length + this.confirmed.length > 0
  }

  /** Runs a read when the state contains everything decided before this call. */
  whenCurrent(read: Read): void {
    if (this.waiting.length >= maxWaitingReads) {
      return read.onRefused("too many queries wait at this replica; try again later")
    }
    this.waiting.push(read)
    this.ask()
  }

  /**
   * The greatest possible age of the state, in whole milliseconds; `Number.MAX_SAFE_INTEGER` if it is not known yet.
   */
  get ageMs(): number {
    const nowMs = monotonicMs(this.clock)
    if (nowMs - this.askedMs >= probeEveryMs) this.ask()
    return Math.min(Math.ceil(nowMs - this.currentMs), Number.MAX_SAFE_INTEGER)
  }

  /** Notes that all slots below `end` are applied, and runs the reads that waited for them. */
  applied(end: number): void {
    this.appliedEnd = end
    if (this.confirmed.length === 0) return
    const due = this.confirmed.filter(({ slot }) => slot <= end)
    if (due.length === 0) return
    this.confirmed = this.confirmed.filter(({ slot }) => slot > end)
    for (const { askedMs, reads } of due) {
      this.currentMs = Math.max(this.currentMs, askedMs)
      for (const { onCurrent } of reads) onCurrent()
    }
  }

  /** Refuses all reads, because the replica stops. */
  stop(why: string): void {
    const reads = [...this.waiting, ...this.takeAsking(), ...this.confirmed.flatMap(({ reads }) => reads)]
    this.waiting = []
    this.confirmed = []
    for (const { onRefused } of reads) onRefused(why)
  }

  private ask(): void {
    if (this.isAsking) return
    this.isAsking = true
    // One question also serves the reads that arrive later in this turn of the event loop.
    this.forkSoon(Effect.suspend(() => this.askNow()))
  }

  private askNow(): Effect.Effect<void> {
    this.asking = this.waiting
    this.waiting = []
    const askedMs = monotonicMs(this.clock)
    this.askedMs = askedMs
    return Effect.match(this.log.readIndex, {
      onSuccess: (slot) => {
        this.confirm({ slot, askedMs, reads: this.takeAsking() })
        this.goOn()
      },
      onFailure: ({ message }) => {
        for (const { onRefused } of this.takeAsking()) onRefused(message)
        this.goOn()
      },
    })
  }

  /** Runs the reads as soon as this replica has applied enough, or refuses them after `lagMs`. */
  private confirm(confirmed: Confirmed): void {
    this.confirmed.push(confirmed)
    this.applied(this.appliedEnd)
    if (!this.confirmed.includes(confirmed)) return
    this.timers.after(lagMs, () => {
      if (!this.confirmed.includes(confirmed)) return
      this.confirmed = this.confirmed.filter((other) => other !== confirmed)
      for (const { onRefused } of confirmed.reads) onRefused("this replica lags: ask another one")
    })
  }

  private takeAsking(): ReadonlyArray<Read> {
    const { asking } = this
    this.asking = []
    return asking
  }

  private goOn(): void {
    this.isAsking = false
    if (this.waiting.length > 0) this.ask()
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Notices that a replica is cut off from its cluster. Its watches and live queries would just fall silent, and their
// clients could not tell that from a quiet service.

/** How often a replica confirms that it is up to date, and how long that may take. */
const confirmMs = 2000

/** Clients that wait at a replica for as long as they like. */
export interface Subscribers {
  readonly isEmpty: boolean
  /** Sends them to another node. */
  dismiss(why: string): void
}

/**
 * While there are subscribers, confirms by a read that the replica is up to date. If it cannot, it dismisses them. Returns a
 * function that stops the checks.
 */
export const dismissWhenCutOff = (
  all: ReadonlyArray<Subscribers>,
  reads: Pick<Reads, "whenCurrent">,
  after: Timers["after"],
  onConfirmed: () => void,
): () => void => {
  let isStopped = false
  const confirm = (): void => {
    // A simulated node that was busy still runs the timers that have expired meanwhile.
    if (isStopped) return
    let isInDoubt = all.some(({ isEmpty }) => !isEmpty)
    cancel = after(confirmMs, () => {
      if (isInDoubt) { for (const some of all) some.dismiss("it cannot confirm that it is up to date") }
      confirm()
    })
    const onCurrent = () => {
      isInDoubt = false
      onConfirmed()
    }
    if (isInDoubt) reads.whenCurrent({ onCurrent, onRefused: () => {} })
  }
  let cancel = after(confirmMs, confirm)
  return () => {
    isStopped = true
    cancel()
  }
}
