/**
 * Runs the live queries of a replica: each once at its start, and again when its answer may have changed. The reruns are
 * a class of the scheduler. Connections wait in the lane of the actor whose query they need next.
 *
 * @module
 */
import { Array as Arr } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import { bookkeeping } from "../../machine/run/Runnable.ts"
import type { Core } from "../core.ts"
import type { LongAnswers } from "../reads/LongAnswers.ts"
import type { Queries, Query, Reading } from "../reads/Queries.ts"
import { Backlog, type Item } from "../turns/Backlog.ts"
import type { LongReads } from "../turns/LongReads.ts"
import { restMs, sliceMs } from "../turns/Turns.ts"
import type { LiveMetrics } from "./metrics.ts"
import { type Reader, type Result, Runs } from "./Runs.ts"

/** Probes of a procedure take at most this part of the time. */
const shareOfProbes = 1 / 100

/** The live queries of one connection. */
export interface Client {
  /** Whether it has work, and may do it now. */
  readonly isReady: boolean
  /** The query that it will bring up to date first, if any. */
  readonly next: Reader | undefined
  /** Does a slice of that work. It may begin with one slow query if it has the turn for that. */
  step(hasTurn: boolean): void
  /** Ends all its queries. */
  dismiss(why: string): void
}

interface Dependencies extends Pick<Core, "machine" | "after" | "soon" | "isolated" | "turns"> {
  readonly queries: () => Queries
  readonly longAnswers: LongAnswers
  readonly longReads: LongReads
  readonly metrics: LiveMetrics
}

/** A connection that waits for its next step. */
interface Ready extends Item {
  readonly client: Client
}

/** A reader that waits for its first answer. */
type Starting = readonly [reader: Reader, then: (result: Result) => void]

export class LiveQueries {
  readonly runs: Runs
  readonly metrics: LiveMetrics
  /** The connections with queries, and how many they have together. */
  private readonly clients = new Set<Client>()
  private count = 0
  private readonly ready: Backlog<Ready>
  /** The connections in that backlog. */
  private readonly waiting = new Set<Client>()
  /** By the key of a first run that is queued. */
  private readonly starting = new Map<string, Array<Starting>>()
  private isScheduled = false
  /** When each procedure was last probed, or else first had the chance. */
  private readonly probedMs = new Map<string, number>()
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.runs = new Runs(dependencies.machine, dependencies.longAnswers)
    this.metrics = dependencies.metrics
    this.ready = new Backlog({
      turns: dependencies.turns,
      isSlow: ({ client: { next } }) => next !== undefined && this.isSlow(next),
      isBlocked: ({ client: { next } }) =>
        next !== undefined && this.isSlow(next) && dependencies.queries().isBlocked(next),
      wake: () => this.schedule(),
    })
    dependencies.longAnswers.listeners.add(() => this.ready.unblock())
    dependencies.longReads.listeners.add(() => this.ready.unblock())
  }

  get isEmpty(): boolean {
    return this.count === 0
  }

  /** Notes that a connection has one query more or less, and so has `size` now. */
  counted(client: Client, change: 1 | -1, size: number): void {
    this.metrics.queries(this.count += change)
    if (size > 0) this.clients.add(client)
    else this.clients.delete(client)
  }

  /** Gets the first answer of a reader. `then` must let it join the run at once, if at all. */
  begin(reader: Reader, then: Starting[1], onSetAside?: () => void): void {
    if (this.putsOff([reader, then])) return
    this.runs.observe()
    const known = this.runs.find(reader)
    if (known !== undefined && !known.run.hasTime) return then(known)
    const key = reader.likelyKey
    if (this.starting.get(key)?.push([reader, then]) !== undefined) return
    const others: Array<Starting> = []
    this.starting.set(key, others)
    const congestion = this.congestionOfShared(key, [reader, then], others)
    this.with.queries().soon({ ...reader.query, congestion }, undefined, (reading) => {
      this.starting.delete(key)
      this.runs.observe()
      const result = this.runs.add(reader, reading)
      const isEqual = ([other]: Starting) => !result.run.hasCaller || other.ownKey === reader.ownKey
      then(result)
      for (const one of others.filter(isEqual)) if (!this.putsOff(one)) one[1](result)
      this.runs.release(result.run)
      for (const [other, own] of others.filter((one) => !isEqual(one))) {
        other.hasCaller = true
        this.begin(other, own)
      }
    }, onSetAside)
  }

  /**
   * Brings the first of these readers up to date, for about this long, and removes them from the set. One whose run still
   * holds gets no result. It ends before a slow query, unless that comes first and has the turn.
   */
  refresh<R extends Reader>(stale: Set<R>, limitMs: number, hasTurn: boolean): ReadonlyMap<R, Result | undefined> {
    const { runs, with: { queries, turns: { nowMs } } } = this
    const done = new Map<R, Result | undefined>()
    const take = (reader: R, result: Result | undefined) => {
      stale.delete(reader)
      done.set(reader, result)
      if (result !== undefined) runs.join(reader, result.run)
    }
    runs.observe()
    const [first] = hasTurn ? this.missingOf(stale, take, true) : []
    const reading = first && queries().now(first)
    if (first !== undefined && reading !== undefined) {
      take(first, runs.add(first, reading))
      this.metrics.reruns(1)
    }
    const endMs = nowMs() + limitMs
    for (let length = 0, isOver = false;; isOver = nowMs() >= endMs || length >= knobs.maxUnsentAnswersLength) {
      const missing = this.missingOf(stale, take, false)
      if (isOver || missing.length === 0) return done
      const readings = queries().some(missing, endMs - nowMs())
      this.metrics.reruns(readings.length)
      for (const [reader, reading] of Arr.zip(missing, readings)) {
        const result = runs.add(reader, reading)
        length += result.length
        take(reader, result)
      }
    }
  }

  /** Gives a connection a turn, if it is ready. */
  wake(client: Client): void {
    if (!client.isReady || this.waiting.has(client)) return
    this.waiting.add(client)
    this.ready.push({ client, runnable: client.next?.runnable ?? bookkeeping })
    this.schedule()
  }

  /** Call it after each slot. */
  advanced(): void {
    if (this.count > 0) this.runs.observe()
  }

  /** Call it every few seconds. */
  tick(): void {
    this.runs.observe()
    for (const reader of this.runs.toProbe().toArray()) this.probe(reader)
    this.runs.endTimed()
  }

  /** Ends all queries, so that their clients continue at another node. */
  dismiss(why: string): void {
    for (const client of [...this.clients]) client.dismiss(why)
  }

  stop(why: string): void {
    this.dismiss(why)
    this.ready.clear()
    this.waiting.clear()
  }

  /** Returns true if its client has too much to read. Then it begins again once that is over. */
  private putsOff([reader, then]: Starting): boolean {
    const { congestion, isClosed } = reader.query
    return congestion?.putsOff(() => isClosed?.() === true || this.begin(reader, then)) === true
  }

  /** If the first run of a key is put off, those who share it go on without its reader. */
  private congestionOfShared(key: string, first: Starting, others: ReadonlyArray<Starting>): Query["congestion"] {
    const [{ query: { congestion } }] = first
    return congestion && {
      get isOn(): boolean {
        return congestion.isOn
      },
      putsOff: () => {
        if (!this.putsOff(first)) return false
        this.starting.delete(key)
        for (const [other, own] of others) this.begin(other, own)
        return true
      },
    }
  }

  /** Takes the readers that need no run, up to those that do. Returns the latter, one for each that are likely to be equal. */
  private missingOf<R extends Reader>(
    stale: Set<R>,
    take: (reader: R, result?: Result) => void,
    takesSlow: boolean,
  ): ReadonlyArray<R> {
    const missing = new Map<string, R>()
    for (const reader of stale) {
      const result = reader.run === undefined ? this.runs.find(reader) : undefined
      if (reader.run !== undefined || result !== undefined) take(reader, result)
      else if (!takesSlow && this.with.queries().isSlow(reader)) break
      else if (
        !missing.has(reader.likelyKey) && missing.set(reader.likelyKey, reader).size === knobs.maxQueriesTogether
      ) break
    }
    return [...missing.values()]
  }

  private isSlow(reader: Reader): boolean {
    return reader.run === undefined && this.with.queries().isSlow(reader) && this.runs.find(reader) === undefined
  }

  private probe({ query, run, runnable }: Reader): void {
    const { queries, turns } = this.with
    const nowMs = turns.nowMs()
    const costMs = turns.costs.of(runnable)
    const lastMs = this.probedMs.get(runnable.procedure) ?? nowMs - sliceMs / shareOfProbes
    const isDue = nowMs - lastMs >= costMs / shareOfProbes
    this.probedMs.set(runnable.procedure, isDue ? nowMs : lastMs)
    if (!isDue || run === undefined) return
    const onRead = (reading: Reading) => reading.obstacle === undefined && this.runs.probed(run, reading)
    // Nobody has to read its answer.
    queries().soon({ ...query, congestion: undefined }, undefined, onRead)
  }

  private schedule(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    this.with.soon(this.work)
  }

  private readonly work = (): void => {
    const { ready, with: { after, turns } } = this
    if (!turns.mayRun("reruns", this.work)) return
    this.runs.observe()
    turns.slice("reruns", () => {
      const untilMs = turns.nowMs() + sliceMs
      const slow = ready.takeSlow()
      if (slow !== undefined) return this.step(slow.client, true)
      for (let next; turns.nowMs() < untilMs && (next = ready.takeNext());) this.step(next.client, false)
    })
    this.isScheduled = ready.isReady
    if (this.isScheduled) after(restMs / 2, this.work)
  }

  private step(client: Client, hasTurn: boolean): void {
    this.waiting.delete(client)
    this.with.isolated(() => client.isReady && client.step(hasTurn))
  }
}
