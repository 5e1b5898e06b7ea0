/**
 * Answers reads without an entry in the log. It determines when the replica is up to date, and how old its state may
 * be.
 *
 * @module
 */
import { type Clock, Effect } from "effect"
import { Sha256 } from "../../internal/hashes.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import { type Exit, type Response, Unavailable } from "../wire/messages.ts"
import { Outdated } from "../wire/watches.ts"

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

/** The most reads that may wait for the next question to the log. */
const maxWaiting = 65_536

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

  /** Runs a read when the state contains everything decided before this call. */
  whenCurrent(read: Read): void {
    if (this.waiting.length >= maxWaiting) {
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
// Finds out when the answers to live queries are outdated.

/** The shortest time between two rounds. */
const pauseMs = 50

/** How long a round runs before other work has a turn. */
const sliceMs = 2

/** After a slice the node rests this many times as long, so rounds take at most a fifth of its time. */
const restFactor = 4

/** A query whose client waits for another answer. */
export interface LiveQuery {
  readonly id: number
  /** Runs the query on the present state. */
  readonly run: () => Exit
  /** Sends the last response. */
  readonly end: (response: Response) => void
}

/** A hash, because answers may be long. */
const digestOf = (exit: Exit): string => {
  const hash = new Sha256()
  hash.add(JSON.stringify(exit))
  return hash.hex()
}

/**
 * The live queries of a replica. After the log has advanced, a round runs each of them again. One round serves all writes
 * since the last, so the cost does not grow with their number. Nothing depends on published changes, so a round also
 * notices due rows, snapshots, and the services that a query calls.
 */
export class LiveQueries {
  private readonly digests = new Map<LiveQuery, string>()
  /** Whether the log has advanced since the latest round began. */
  private isBehind = false
  /** Set during a round, and during the pause after it. */
  private cancelRound: (() => void) | undefined
  private readonly after: Timers["after"]
  private readonly nowMs: () => number

  constructor(after: Timers["after"], nowMs: () => number) {
    this.after = after
    this.nowMs = nowMs
  }

  get isEmpty(): boolean {
    return this.digests.size === 0
  }

  /** Adds a query that has just given this answer. */
  add(query: LiveQuery, answer: Exit): void {
    this.digests.set(query, digestOf(answer))
  }

  delete(query: LiveQuery): void {
    this.digests.delete(query)
  }

  /** Notes that the state may have changed. */
  advanced(): void {
    if (this.digests.size === 0) return
    this.isBehind = true
    this.cancelRound ??= this.after(0, () => this.begin())
  }

  /** Ends all queries, so that their clients continue at another node. */
  dismiss(why: string): void {
    for (const query of [...this.digests.keys()]) this.end(query, Unavailable({ id: query.id, why }))
  }

  stop(why: string): void {
    this.dismiss(why)
    this.cancelRound?.()
  }

  private begin(): void {
    this.cancelRound = undefined
    if (!this.isBehind) return
    this.isBehind = false
    this.slice([...this.digests.keys()].values())
  }

  private slice(left: Iterator<LiveQuery>): void {
    const startMs = this.nowMs()
    let next = left.next()
    for (; next.done !== true; next = left.next()) {
      this.check(next.value)
      if (this.nowMs() - startMs >= sliceMs) break
    }
    const restMs = restFactor * (this.nowMs() - startMs)
    this.cancelRound = next.done === true
      ? this.after(Math.max(restMs, pauseMs), () => this.begin())
      : this.after(restMs, () => this.slice(left))
  }

  private check(query: LiveQuery): void {
    const digest = this.digests.get(query)
    if (digest !== undefined && digest !== digestOf(query.run())) this.end(query, Outdated({ id: query.id }))
  }

  private end(query: LiveQuery, response: Response): void {
    if (this.digests.delete(query)) query.end(response)
  }
}
