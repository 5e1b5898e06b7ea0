/**
 * Runs the handlers of reads on the installed state, in slices and in turns, and stops one that exceeds its time limit.
 *
 * @module
 */
import { type Context, Exit, Option } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import { Recent } from "../../../internal/Recent.ts"
import { finishPromises, withPromises } from "../../../internal/time/microtasks.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import type { Obstacle } from "../../machine/Obstacle.ts"
import { type Reads, ReadSet } from "../../machine/run/ReadSet.ts"
import { CutShort, ofRead, type Overrun, type Runnable } from "../../machine/run/Runnable.ts"
import type { ServiceInstance } from "../../machine/ServiceInstance.ts"
import type { Timestamp } from "../../machine/run/Timestamp.ts"
import type { Lock } from "../../machine/transactions/locks.ts"
import { SpeculativeRun } from "../../machine/transactions/SpeculativeRun.ts"
import type { DefectCode } from "../../wire/calls.ts"
import { jsonOfExit } from "../../wire/frames.ts"
import type * as messages from "../../wire/messages.ts"
import type { Congestion } from "./Congestion.ts"
import type { Core } from "../core.ts"
import { type Answer, isLong, type LongAnswers } from "./LongAnswers.ts"
import type { Accepted } from "../admission/payloads.ts"
import { Backlog, type Item } from "../turns/Backlog.ts"
import { lightMs, slowMs } from "../turns/Costs.ts"
import type { LateStops } from "../turns/LateStops.ts"
import type { LongReads } from "../turns/LongReads.ts"
import { lateMs } from "../turns/times.ts"
import { sliceMs } from "../turns/Turns.ts"

/** A query that has passed its checks. */
export interface Query {
  readonly request: messages.Query
  readonly accepted: Accepted
  readonly provided: Context.Context<never> | undefined
  /** Tells the connections of a node apart. */
  readonly connection?: number
  readonly isClosed?: () => boolean
  readonly congestion?: Pick<Congestion, "isOn" | "putsOff"> | undefined
}

/** What a run of a query has shown. */
export interface Reading extends Answer {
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

interface Dependencies extends Pick<Core, "machine" | "timers" | "turns" | "seed" | "isolated"> {
  readonly lateStops: LateStops
  readonly longAnswers: LongAnswers
  readonly longReads: LongReads
  readonly momentOf: (service: ServiceInstance) => Timestamp
  readonly isLeader: () => boolean
}

/** A query to run. */
export interface Job {
  readonly runnable: Runnable
  readonly query: Query
  readonly awaited?: ReadonlyArray<Lock> | undefined
}

interface Queued extends Job, Item {
  readonly then: (reading: Reading) => void
  readonly sinceMs: number
}

/** A query that has run in a slice. */
interface Done {
  readonly job: Job
  readonly reading: Reading
  readonly ms: number
  readonly isInTime: boolean
}

/** The time limit of a whole slice. A query that is cut off by it runs again in a turn of its own. */
const togetherMs = 100

/** A client does not say when it gives up a read. By default it has after this long; otherwise it asks again. */
const maxWaitMs = 10_000

/** A live query has no timeout, so it is usually still wanted. If it is dropped, it loses its place to the reruns of others. */
const maxLiveWaitMs = 120_000

/** It is a pause, because a client that moved to another node would have all its live queries run again. */
const overdue: Obstacle = { why: "the read waits behind other long reads", isLasting: false, isPause: true }

const notLeading: Obstacle = { why: "only the leader may answer a read that asks for the time", isLasting: false }

/** A node makes and sends about so much JSON per millisecond. */
const lengthPerMs = 65_536

const maxRemembered = 1024

/** The least that a run counts for. A handler that returns a stored text is quick, however long that is. */
const sendingMsOf = ({ length }: Reading): number => {
  const ms = length / lengthPerMs
  return ms < lightMs ? 0 : Math.min(ms, slowMs)
}

export const runnableOf = ({ accepted, connection, request }: Query): Runnable =>
  ofRead(accepted.located.procedure, request, connection)

/**
 * The reads of one replica. Setting a time limit costs more than most reads, so those that come together share one.
 */
export class Queries {
  nextConnection = 0
  private readonly waiting: Backlog<Queued>
  /** The actors whose last slow read had a short answer. The name of a read's actor includes its procedure. */
  private readonly withShortAnswers = new Recent<true>(maxRemembered)
  /** The procedures whose last slow read has asked for the time. */
  private readonly askingForTime = new Set<string>()
  private isAwake = false
  /** Why the replica has stopped. A read that was put off may come back after that. */
  private ending: Obstacle | undefined
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.waiting = new Backlog({
      turns: dependencies.turns,
      // A read that will be put off or dropped must not use up the turn of its actor.
      isSlow: (job) => job.query.congestion?.isOn !== true && this.isSlow(job) && !this.isAbandoned(job),
      isBlocked: (job) => !this.isAbandoned(job) && this.isBlocked(job),
      wake: this.wake,
    })
    dependencies.longAnswers.listeners.add(() => this.waiting.unblock())
    dependencies.longReads.listeners.add(() => this.waiting.unblock())
  }

  /** Runs a query in its turn. A linearizable one names the locks that it has already waited for. */
  soon(query: Query, awaited: Queued["awaited"], then: Queued["then"], onSetAside?: () => void): void {
    const { longAnswers, machine, timers, turns } = this.with
    const isQuick = query.accepted.located.procedure.timeLimitMs === Infinity && machine.tables === undefined
    if (isQuick && !longAnswers.isBusy) return then(this.read(query, awaited))
    const job = { query, awaited, then, runnable: runnableOf(query), onSetAside, sinceMs: turns.nowMs() }
    const runsAtOnce = timers.soon === undefined && this.waiting.size === 0 && !longAnswers.isBusy
    const reading = runsAtOnce ? this.now(job) : undefined
    if (reading !== undefined) return then(reading)
    this.enqueue(job)
  }

  /** Whether a query needs a turn of its own. One that is refused without a run does not. */
  isSlow(job: Job): boolean {
    const { turns } = this.with
    return turns.isSlow(job.runnable) && turns.overruns.defectOf(job.query, nameOf) === undefined &&
      !this.isForLeader(job)
  }

  /** Whether a query has to wait for the answer of another, or until the other nodes know that it is long. */
  isBlocked(job: Job): boolean {
    const { longAnswers, longReads } = this.with
    const mayAddLongAnswer = longAnswers.isBusy && this.withShortAnswers.get(job.runnable.actor) === undefined
    return this.isSlow(job) && (mayAddLongAnswer || longReads.mustWait(job.runnable))
  }

  /** Runs a query at once, with a time limit of its own. Returns `undefined` if it has turned out to be long, and must wait. */
  now(job: Job): Reading | undefined {
    const { longReads, turns: { overruns, shortTries } } = this.with
    overruns.screen(job.runnable, () => nameOf(job.query))
    return shortTries.isNeeded(job.runnable) ? this.shortTry(job) : this.within(job, longReads.begin(job.runnable))
  }

  /** Runs quick queries at once, until this time has passed. Returns the readings of the first ones; none if the first is slow. */
  some(jobs: ReadonlyArray<Job>, limitMs: number): ReadonlyArray<Reading> {
    const { machine: { tables }, timers: { within }, turns } = this.with
    if (jobs.length === 1 || within === undefined) return jobs.slice(0, 1).flatMap((job) => this.now(job) ?? [])
    const beginMs = turns.nowMs()
    const done: Array<Done> = []
    const run = () => this.runInto(done, jobs, limitMs)
    const isTimed = jobs.some(({ runnable }) => runnable.limitMs < Infinity)
    const wasStopped = Option.isNone(isTimed ? withPromises(within, togetherMs, run) : Option.some(run()))
    tables?.prefetcher.learn()
    // A handler that has ended since the stop may have caught it as an error.
    const kept = wasStopped ? done.filter(({ isInTime }) => isInTime) : done
    for (const { job, ms, reading } of kept) this.ended(job, reading, ms)
    const stopped = wasStopped ? jobs[kept.length] : undefined
    if (stopped !== undefined) {
      this.afterStop(stopped, togetherMs, turns.nowMs() - beginMs)
      this.ran(stopped, togetherMs, false)
    }
    return kept.map(({ reading }) => reading)
  }

  /** Sends the waiting queries elsewhere, because the replica stops. */
  stop(why: string): void {
    const ending = this.ending = { why, isLasting: false }
    for (const { then } of this.waiting.clear()) then(refused(ending))
  }

  private enqueue(job: Queued): void {
    if (this.ending !== undefined) return job.then(refused(this.ending))
    this.waiting.push(job)
    this.wake()
  }

  /** Whether a long read would probably be run in vain, and then be referred to the leader. By then, another node may lead. */
  private isForLeader({ query, runnable }: Job): boolean {
    const { isLeader, longReads } = this.with
    return this.askingForTime.has(runnable.procedure) && query.request.consistency !== "stale" && !isLeader() &&
      longReads.isLong(runnable)
  }

  /** Whether a long read is no longer worth its time. */
  private isAbandoned({ query, runnable, sinceMs }: Queued): boolean {
    const { longReads, turns } = this.with
    if (!longReads.isLong(runnable)) return false
    const isLive = query.request.isLive === true
    const isOverdue = turns.nowMs() - sinceMs > (isLive ? maxLiveWaitMs : maxWaitMs)
    const mayHaveAnswer = !isLive && longReads.hasEndedElsewhere(runnable, sinceMs)
    return query.isClosed?.() === true || isOverdue || mayHaveAnswer
  }

  /** Refuses a read if it is abandoned, and says so. */
  private drops(job: Queued): boolean {
    if (!this.isAbandoned(job)) return false
    this.with.longReads.dropped(job.runnable)
    job.then(refused(overdue))
    return true
  }

  private readonly wake = (): void => {
    if (this.isAwake) return
    this.isAwake = true
    const { after, soon } = this.with.timers
    if (soon === undefined) after(0, this.flush)
    else soon(this.flush)
  }

  private readonly flush = (): void => this.with.isolated(() => this.runSlice())

  private runSlice(): void {
    const { waiting, with: { timers, turns } } = this
    if (!turns.mayRun("reads", this.flush)) return
    const slow = waiting.takeSlow()
    const taken = slow === undefined ? waiting.takeSlice((_, at) => at < knobs.maxBatchRequests) : [slow]
    const jobs = taken.filter((job) =>
      !this.drops(job) && job.query.congestion?.putsOff(() => this.enqueue(job)) !== true
    )
    const readings = jobs.length === 0 ? [] : turns.slice("reads", () => this.some(jobs, sliceMs))
    waiting.unshift(jobs.slice(readings.length))
    this.isAwake = waiting.isReady
    if (this.isAwake) timers.after(0, this.flush)
    readings.forEach((reading, at) => jobs[at]?.then(reading))
  }

  /** Gives no reading if the query was stopped. */
  private attempt(job: Job, limitMs: number): { readonly reading: Reading | undefined; readonly ms: number } {
    const { longReads, timers: { within }, turns } = this.with
    const beginMs = turns.nowMs()
    const read = () => this.readNoted(job)
    const reading = within === undefined || limitMs === Infinity
      ? read()
      : Option.getOrUndefined(withPromises(within, limitMs, read))
    const ms = turns.nowMs() - beginMs
    if (reading === undefined) return { reading: this.afterStop(job, limitMs, ms), ms }
    this.ended(job, reading, Math.max(ms, sendingMsOf(reading)))
    if (reading.obstacle !== notLeading) longReads.ended(job.runnable, ms)
    return { reading, ms }
  }

  /** Readies a query for its next try. Gives a reading if it has delayed its stop for too long to get one. */
  private afterStop(job: Job, limitMs: number, elapsedMs: number): Reading | undefined {
    this.with.turns.crashes.end("stopped")
    const defect = this.with.lateStops.judge({ runnable: job.runnable, limitMs, elapsedMs })
    if (defect === undefined) return undefined
    this.with.longReads.ended(job.runnable, elapsedMs)
    return this.blame(job, defect)
  }

  private shortTry(job: Job): Reading | undefined {
    const { reading } = this.attempt(job, this.with.turns.shortTries.limitMsOf(job.runnable))
    if (reading === undefined) this.with.turns.failedShortTry(job.runnable)
    return reading
  }

  private within(job: Job, limitMs: number, mayTryAgain = true): Reading | undefined {
    const { turns } = this.with
    const { ms, reading } = this.attempt(job, limitMs)
    if (reading !== undefined) return reading
    this.ran(job, limitMs, false)
    if (this.with.machine.hasToldTime) this.noteTime(job, true)
    const growth = this.with.timers.heapGrowth?.(job.runnable.procedure)
    const ofMemory = turns.overruns.noteGrowth(job.runnable, limitMs, growth)
    if (ofMemory !== undefined) return this.stopped(job, limitMs, ofMemory)
    if (limitMs < turns.overruns.allowedMs(job.runnable)) return this.postponed(job, limitMs)
    return mayTryAgain && ms > limitMs + lateMs ? this.within(job, limitMs, false) : this.stopped(job, limitMs)
  }

  /** If a query was stopped for a look at the heap, its next try needs another notice. */
  private postponed({ runnable }: Job, ms: number): undefined {
    const nextTryMs = this.with.turns.overruns.nextTryMs(runnable)
    if (nextTryMs !== undefined) this.with.longReads.ended(runnable, ms, { nextTryMs })
    return undefined
  }

  private runInto(done: Array<Done>, jobs: ReadonlyArray<Job>, limitMs: number): void {
    const { machine: { tables }, turns } = this.with
    const requests = jobs.map(({ query }) => query.request)
    let lapMs = turns.nowMs()
    const untilMs = lapMs + limitMs
    let allSendingMs = 0
    for (const job of jobs) {
      tables?.prefetcher.before(requests, done.length)
      const reading = this.readNoted(job)
      const nowMs = turns.nowMs()
      const sendingMs = sendingMsOf(reading)
      done.push({ job, reading, ms: Math.max(nowMs - lapMs, sendingMs), isInTime: nowMs < untilMs })
      if (nowMs >= untilMs || (allSendingMs += sendingMs) >= limitMs) return
      lapMs = nowMs
    }
  }

  private ended(job: Job, reading: Reading, ms: number): void {
    if (reading.obstacle === notLeading) return this.with.longReads.dropped(job.runnable)
    this.ran(job, ms, true)
    if (ms >= slowMs) this.noteTime(job, reading.hasToldTime)
    if (isLong(reading)) this.withShortAnswers.delete(job.runnable.actor)
    else if (ms >= slowMs) this.withShortAnswers.set(job.runnable.actor, true)
  }

  private noteTime({ runnable: { procedure } }: Job, hasToldTime: boolean): void {
    if (hasToldTime) this.askingForTime.add(procedure)
    else this.askingForTime.delete(procedure)
  }

  private ran({ query, runnable }: Job, ms: number, hasEnded: boolean): void {
    const { turns } = this.with
    if (turns.overruns.defectOf(query, nameOf) === undefined) turns.ran(runnable, ms, hasEnded)
  }

  private readNoted(job: Job): Reading {
    const { awaited, query, runnable } = job
    if (this.isForLeader(job)) return { ...refused(notLeading), hasToldTime: true }
    const { crashes } = this.with.turns
    const refusal = crashes.begin(runnable, query, nameOf)
    if (refusal !== undefined) return died(refusal.message, "Overrun")
    const reading = this.read(query, awaited)
    crashes.end("completed")
    return reading
  }

  private read(query: Query, awaited: Queued["awaited"]): Reading {
    const defect = this.with.turns.overruns.defectOf(query, nameOf)
    if (defect !== undefined) return stoppedBy(defect, query)
    const { machine, momentOf, seed } = this.with
    const { accepted: { located }, provided, request } = query
    const refusal = machine.ownership?.obstacleTo(located.service.service, located.procedure, request)
    if (refusal !== undefined) return refused(refusal)
    const speculation = awaited !== undefined && machine.mayMeetLocks(located.service)
      ? new SpeculativeRun()
      : undefined
    const readSet = awaited === undefined && request.isLive === true ? new ReadSet() : undefined
    const exit = machine.query(
      located,
      request.procedure,
      takePayload(query),
      seed(),
      provided,
      momentOf(located.service),
      speculation ?? readSet,
    )
    const length = JsonLength.of(exit)
    // An answer may cost more than its handler. Its JSON is kept, so making it here only moves that time into the run.
    if (readSet !== undefined && !isLong({ exit, length })) jsonOfExit(exit)
    const locks = speculation && machine.transactions.locksToAwait(speculation.finish().lockSet, awaited)
    const { hasToldTime, mayKnowCaller: hasCaller, obstacle } = machine
    const basis = readSet && { reads: readSet.finish(), hasTime: hasToldTime || readSet.hasReadDate, hasCaller }
    finishPromises()
    return { exit, length, hasToldTime, obstacle, locks, basis }
  }

  private stopped(job: Job, allowedMs: number, ofMemory?: Overrun): Reading {
    const { runnable } = job
    const { longReads, turns: { overruns } } = this.with
    const defect = ofMemory ?? overruns.defectAfter(allowedMs, runnable)
    longReads.ended(runnable, allowedMs, overruns.noteStop(runnable, defect))
    return this.blame(job, defect)
  }

  /** Its client has usually sent the query again already. */
  private blame({ query, runnable }: Job, defect: Overrun): Reading {
    const { machine, turns: { overruns } } = this.with
    overruns.quarantine(nameOf(query), defect)
    machine.surroundings.onDefect(runnable.procedure, defect)
    return stoppedBy(defect, query)
  }
}

/** The payload for the next run of a query. A handler may change it, so only the first run gets the one that was checked. */
const takePayload = ({ accepted, request }: Query): unknown => {
  const { isTaken, located, payload } = accepted
  accepted.isTaken = true
  if (isTaken !== true) return payload
  const decoded = located.procedure.payload.decode(request.payload)
  return Exit.isSuccess(decoded) ? decoded.value : payload
}

const nameOf = ({ request: { payload, procedure, service } }: Query): string =>
  JSON.stringify([service, procedure, payload])

const died = (defect: string, code: DefectCode): Reading => ({
  exit: { _tag: "Died", defect, code },
  length: defect.length,
  hasToldTime: false,
  obstacle: undefined,
  locks: undefined,
})

const refused = (obstacle: Obstacle): Reading => ({ ...died(obstacle.why, "Thrown"), obstacle })

/** A live query that is cut short waits until it gets more time. */
const stoppedBy = (defect: Overrun, { request }: Query): Reading => {
  if (!(defect instanceof CutShort)) return died(defect.message, "Overrun")
  return refused(request.isLive === true ? { why: defect.message, isLasting: false, isPause: true } : defect.obstacle)
}
