/**
 * Runs the handlers of reads on the installed state, in slices, and stops one that exceeds its time limit.
 *
 * @module
 */
import { type Context, Exit, Option } from "effect"
import type { Obstacle } from "../machine/Obstacle.ts"
import { type Reads, ReadSet } from "../machine/ReadSet.ts"
import type { ServiceInstance } from "../machine/ServiceInstance.ts"
import type { Timestamp } from "../machine/Timestamp.ts"
import type { Lock } from "../machine/transactions/locks.ts"
import { SpeculativeRun } from "../machine/transactions/SpeculativeRun.ts"
import type * as messages from "../wire/messages.ts"
import type { Core } from "./core.ts"
import { maxOverruns } from "./limits.ts"
import { overrun } from "./Overruns.ts"
import type { Accepted } from "./payloads.ts"
import { Recent } from "./Recent.ts"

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
  /** What its answer depends on, if it is a live query that has run to its end. */
  readonly basis?: Basis | undefined
}

/** What an answer depends on. */
export interface Basis {
  readonly reads: Reads
  readonly hasTime: boolean
  readonly hasCaller: boolean
}

interface Dependencies extends Pick<Core, "machine" | "timers" | "nowMs" | "seed"> {
  readonly momentOf: (service: ServiceInstance) => Timestamp
}

/** A query to run. */
interface Job {
  query: Query
  readonly awaited?: ReadonlyArray<Lock> | undefined
}

interface Queued extends Job {
  readonly then: (reading: Reading) => void
}

/**
 * After a query was stopped, the same one fails at once for this long. Its client has usually sent it again already.
 */
const rememberedMs = 60_000

/** If a stop comes this late, the whole process may have been paused. So the query gets one more run. */
const lateMs = 250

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
  private overruns = new Recent<Error>(maxOverruns)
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
    const { nowMs, timers: { within } } = this.with
    if (within === undefined || limitOf(query) === Infinity) return this.read(query, awaited)
    const attempt = (one: Query) => within(limitOf(one), () => this.read(one, awaited))
    const dueMs = nowMs() + limitOf(query)
    const again = () => nowMs() > dueMs + lateMs ? attempt(decodedAgain(query)) : Option.none()
    return Option.getOrElse(Option.orElse(attempt(query), again), () => this.stopped(query))
  }

  /** Runs queries at once, until this time has passed. Returns the readings of the first ones, and at least one. */
  some(jobs: ReadonlyArray<Job>, limitMs: number): ReadonlyArray<Reading> {
    const readings = jobs.length > 1 && this.with.timers.within !== undefined ? this.slice(jobs, limitMs) : []
    const [first] = jobs
    return readings.length > 0 || first === undefined ? readings : [this.now(first.query, first.awaited)]
  }

  /** Sends the waiting queries elsewhere, because the replica stops. */
  stop(why: string): void {
    for (const { then } of this.queued.splice(0)) then({ ...died(why), obstacle: { why, isLasting: false } })
  }

  private flush(): void {
    const { queued, with: { timers } } = this
    const readings = queued.length > 1 ? this.slice(queued, sliceMs) : []
    const done = queued.splice(0, Math.max(readings.length, 1))
    if (queued.length > 0) timers.after(restMs, () => this.flush())
    done.forEach(({ awaited, query, then }, at) => then(readings[at] ?? this.now(query, awaited)))
  }

  /** The readings of the first queries; none if the very first one takes too long. */
  private slice(queued: ReadonlyArray<Job>, limitMs: number): ReadonlyArray<Reading> {
    const { machine: { tables }, nowMs, timers: { within } } = this.with
    const [requests, untilMs] = [queued.map(({ query }) => query.request), nowMs() + limitMs]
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
    const refusal = machine.ownership?.obstacleTo(located.service.service, located.procedure, request)
    if (refusal !== undefined) return { ...died(refusal.why), obstacle: refusal }
    const speculation = awaited !== undefined && machine.mayMeetLocks(located.service)
      ? new SpeculativeRun()
      : undefined
    const readSet = awaited === undefined && request.isLive === true ? new ReadSet() : undefined
    const exit = machine.query(
      located,
      request.procedure,
      payload,
      seed(),
      provided,
      momentOf(located.service),
      speculation ?? readSet,
    )
    const locks = speculation && machine.transactions.locksToAwait(speculation.finish().lockSet, awaited)
    const { hasToldTime, mayKnowCaller: hasCaller, obstacle } = machine
    const basis = readSet && { reads: readSet.finish(), hasTime: hasToldTime || readSet.hasReadDate, hasCaller }
    return { exit, hasToldTime, obstacle, locks, basis }
  }

  private overrunOf(query: Query): Error | undefined {
    if (this.with.nowMs() >= this.forgetAtMs) this.overruns = new Recent(maxOverruns)
    return this.overruns.get(nameOf(query))
  }

  private stopped(query: Query): Reading {
    const defect = overrun(limitOf(query))
    this.overruns.set(nameOf(query), defect)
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
