/**
 * Runs the handlers of reads on the installed state, in slices, and stops one that exceeds its time limit. Runs live
 * queries again as the state changes.
 *
 * @module
 */
import { type Context, Exit, Option } from "effect"
import { Sha256 } from "../../internal/hashes.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Obstacle } from "../machine/Obstacle.ts"
import type { ServiceInstance } from "../machine/ServiceInstance.ts"
import type { Timestamp } from "../machine/Timestamp.ts"
import type { Lock } from "../machine/transactions/locks.ts"
import { SpeculativeRun } from "../machine/transactions/SpeculativeRun.ts"
import * as messages from "../wire/messages.ts"
import { Outdated } from "../wire/watches.ts"
import type { Core } from "./core.ts"
import { overrun, Overruns } from "./Overruns.ts"
import type { Accepted } from "./payloads.ts"

/** A query that has passed its checks. */
export interface Query {
  readonly request: messages.Query
  readonly accepted: Accepted
  readonly provided: Context.Context<never> | undefined
}

/** What a run of a query has shown. */
export interface Reading {
  readonly exit: messages.Exit
  readonly hasToldTime: boolean
  readonly obstacle: Obstacle | undefined
  /** The locks for which a linearizable read must wait. */
  readonly locks: ReadonlyArray<Lock> | undefined
}

interface Dependencies extends Pick<Core, "machine" | "timers" | "nowMs" | "seed"> {
  readonly momentOf: (service: ServiceInstance) => Timestamp
}

interface Queued {
  query: Query
  readonly awaited: ReadonlyArray<Lock> | undefined
  readonly then: (reading: Reading) => void
}

/**
 * After a query was stopped, the same one fails at once for this long. Its client has usually sent it again already.
 */
const rememberedMs = 60_000

/** The time limit of a whole slice. A query that is cut off by it runs again alone, with its own limit. */
const togetherMs = 100

/**
 * After a slice this long, the node rests. Hundreds of reads that wait for the disk would cost it the leadership.
 */
const [sliceMs, restMs] = [20, 1]

const limitOf = ({ accepted }: Query): number => accepted.located.procedure.timeLimitMs

/**
 * The reads of one replica. Setting a time limit costs more than most reads, so those that come together share one.
 */
export class Queries {
  private readonly queued: Array<Queued> = []
  private readonly overruns = new Overruns()
  private forgetAtMs = 0
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Runs a query in its turn. A linearizable one names the locks that it has already waited for. */
  soon(query: Query, awaited: Queued["awaited"], then: Queued["then"]): void {
    const { machine, timers } = this.with
    const isQuick = limitOf(query) === Infinity && machine.tables === undefined
    if (isQuick || timers.soon === undefined) return then(this.now(query, awaited))
    if (this.queued.push({ query, awaited, then }) === 1) timers.soon(() => this.flush())
  }

  /** Runs a query at once. */
  now(query: Query, awaited?: Queued["awaited"]): Reading {
    const { within } = this.with.timers
    if (within === undefined || limitOf(query) === Infinity) return this.read(query, awaited)
    return Option.getOrElse(within(limitOf(query), () => this.read(query, awaited)), () => this.stopped(query))
  }

  /** Sends the waiting queries elsewhere, because the replica stops. */
  stop(why: string): void {
    for (const { then } of this.queued.splice(0)) then({ ...died(why), obstacle: { why, isLasting: false } })
  }

  private flush(): void {
    const { queued, with: { timers } } = this
    const readings = queued.length > 1 ? this.slice() : []
    const done = queued.splice(0, Math.max(readings.length, 1))
    if (queued.length > 0) timers.after(restMs, () => this.flush())
    done.forEach(({ awaited, query, then }, at) => then(readings[at] ?? this.now(query, awaited)))
  }

  /** The readings of the first queries; none if the very first one takes too long. */
  private slice(): ReadonlyArray<Reading> {
    const { queued, with: { machine: { tables }, nowMs, timers: { within } } } = this
    const [requests, untilMs] = [queued.map(({ query }) => query.request), nowMs() + sliceMs]
    const readings: Array<Reading> = []
    let inTime = 0
    const run = () => {
      for (const { awaited, query } of queued) {
        tables?.prefetcher.before(requests, readings.length)
        readings.push(this.read(query, awaited))
        if (nowMs() >= untilMs) return
        inTime++
      }
    }
    if (queued.every(({ query }) => limitOf(query) === Infinity)) run()
    else if (within !== undefined && Option.isNone(within(togetherMs, run))) {
      // A handler that has ended since may have caught the stop as an error.
      readings.length = inTime
      const stopped = queued[inTime]
      if (stopped !== undefined) stopped.query = decodedAgain(stopped.query)
    }
    tables?.prefetcher.learn()
    return readings
  }

  private read(query: Query, awaited: Queued["awaited"]): Reading {
    const defect = this.overruns.isEmpty ? undefined : this.overrunOf(query)
    if (defect !== undefined) return died(defect.message)
    const { machine, momentOf, seed } = this.with
    const { accepted: { located, payload }, provided, request } = query
    const speculation = awaited !== undefined && machine.mayMeetLocks(located.service)
      ? new SpeculativeRun()
      : undefined
    const exit = machine.query(
      located,
      request.procedure,
      payload,
      seed(),
      provided,
      momentOf(located.service),
      speculation,
    )
    const locks = speculation && machine.transactions.locksToAwait(speculation.finish().lockSet, awaited)
    return { exit, hasToldTime: machine.hasToldTime, obstacle: machine.obstacle, locks }
  }

  private overrunOf(query: Query): Error | undefined {
    if (this.with.nowMs() >= this.forgetAtMs) this.overruns.clear()
    return this.overruns.get(nameOf(query))
  }

  private stopped(query: Query): Reading {
    const defect = this.overruns.add(nameOf(query), overrun(limitOf(query)))
    this.forgetAtMs = this.with.nowMs() + rememberedMs
    this.with.machine.surroundings.onDefect(query.accepted.located.procedure.fullName, defect)
    return died(defect.message)
  }
}

/** A handler may have changed its payload before it was stopped. */
const decodedAgain = (query: Query): Query => {
  const decoded = query.accepted.located.procedure.payload.decode(query.request.payload)
  return Exit.isSuccess(decoded) ? { ...query, accepted: { ...query.accepted, payload: decoded.value } } : query
}

const nameOf = ({ request: { payload, procedure, service } }: Query): string =>
  JSON.stringify([service, procedure, payload])

const died = (defect: string): Reading => ({
  exit: { _tag: "Died", defect },
  hasToldTime: false,
  obstacle: undefined,
  locks: undefined,
})

// ---------------------------------------------------------------------------------------------------------------------
// Finds out when the answers to live queries are outdated.

/** The shortest time between two rounds. */
const roundPauseMs = 50

/** How long a round runs before other work has a turn. */
const roundSliceMs = 2

/** After a slice the node rests this many times as long, so rounds take at most a fifth of its time. */
const restFactor = 4

/** A query whose client waits for another answer. */
export interface LiveQuery {
  readonly id: number
  /** Runs the query on the present state. */
  readonly run: () => messages.Exit
  /** Sends the last response. */
  readonly end: (response: messages.Response) => void
}

/** A hash, because answers may be long. */
const digestOf = (exit: messages.Exit): string => {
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
  add(query: LiveQuery, answer: messages.Exit): void {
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
    for (const query of [...this.digests.keys()]) this.end(query, messages.Unavailable({ id: query.id, why }))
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
      if (this.nowMs() - startMs >= roundSliceMs) break
    }
    const pauseMs = restFactor * (this.nowMs() - startMs)
    this.cancelRound = next.done === true
      ? this.after(Math.max(pauseMs, roundPauseMs), () => this.begin())
      : this.after(pauseMs, () => this.slice(left))
  }

  private check(query: LiveQuery): void {
    const digest = this.digests.get(query)
    if (digest !== undefined && digest !== digestOf(query.run())) this.end(query, Outdated({ id: query.id }))
  }

  private end(query: LiveQuery, response: messages.Response): void {
    if (this.digests.delete(query)) query.end(response)
  }
}
