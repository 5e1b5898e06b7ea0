/**
 * Runs the live queries of a replica: each once at its start, and again when its answer may have changed. The reruns take
 * a bounded share of the node's time, and connections take turns.
 *
 * @module
 */
import { Array as Arr } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import type { Core } from "../core.ts"
import type { Queries } from "../Queries.ts"
import type { LiveMetrics } from "./metrics.ts"
import { type Reader, type Result, Runs } from "./Runs.ts"

/** How long reruns go on before other work has a turn. */
export const sliceMs = 10

/** Reruns may take this long at full speed. Beyond that, they get a fifth of the node's time. */
const [burstMs, share] = [250, 1 / 5]

/** The live queries of one connection. */
export interface Client {
  /** Whether it has work, and may do it now. */
  readonly isReady: boolean
  /** Does a slice of that work. */
  step(): void
  /** Ends all its queries. */
  dismiss(why: string): void
}

interface Dependencies extends Pick<Core, "machine" | "after" | "soon" | "nowMs"> {
  readonly queries: () => Queries
  readonly metrics: LiveMetrics
}

/** A reader that waits for its first answer. */
type Starting = readonly [reader: Reader, then: (result: Result) => void]

export class LiveQueries {
  readonly runs: Runs
  readonly metrics: LiveMetrics
  /** The connections with queries, and how many they have together. */
  private readonly clients = new Set<Client>()
  private count = 0
  private readonly ready = new Set<Client>()
  /** By the key of a first run that is queued. */
  private readonly starting = new Map<string, Array<Starting>>()
  private isScheduled = false
  private cancelRest: () => void = () => {}
  /** How long reruns may take before they must rest, and when that was counted. */
  private creditMs = burstMs
  private countedMs: number
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.runs = new Runs(dependencies.machine)
    this.metrics = dependencies.metrics
    this.countedMs = dependencies.nowMs()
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
  begin(reader: Reader, then: Starting[1]): void {
    this.runs.observe()
    const known = this.runs.find(reader)
    if (known !== undefined && !known.run.hasTime) return then(known)
    const key = reader.likelyKey
    if (this.starting.get(key)?.push([reader, then]) !== undefined) return
    const others: Array<Starting> = []
    this.starting.set(key, others)
    this.with.queries().soon(reader.query, undefined, (reading) => {
      this.starting.delete(key)
      this.runs.observe()
      const result = this.runs.add(reader, reading)
      const isEqual = ([other]: Starting) => !result.run.hasCaller || other.ownKey === reader.ownKey
      for (const answer of [then, ...others.filter(isEqual).map(([, own]) => own)]) answer(result)
      this.runs.release(result.run)
      for (const [other, own] of others.filter((one) => !isEqual(one))) {
        other.hasCaller = true
        this.begin(other, own)
      }
    })
  }

  /**
   * Brings the first of these readers up to date, for about this long, and removes them from the set. One whose run still
   * holds gets no result.
   */
  refresh<R extends Reader>(stale: Set<R>, limitMs: number): ReadonlyMap<R, Result | undefined> {
    const { runs, with: { nowMs, queries } } = this
    const [endMs, done] = [nowMs() + limitMs, new Map<R, Result | undefined>()]
    const take = (reader: R, result: Result | undefined) => {
      stale.delete(reader)
      done.set(reader, result)
      if (result !== undefined) runs.join(reader, result.run)
    }
    runs.observe()
    for (let length = 0, isOver = false;; isOver = nowMs() >= endMs || length >= knobs.maxUnsentAnswersLength) {
      const missing = this.missingOf(stale, take)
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
    if (!client.isReady) return
    this.ready.add(client)
    if (this.isScheduled) return
    this.isScheduled = true
    this.with.soon(() => this.work())
  }

  /** Call it after each slot. */
  advanced(): void {
    if (this.count > 0) this.runs.observe()
  }

  /** Call it every few seconds. */
  tick(): void {
    this.runs.observe()
    this.runs.probe((query) => this.with.queries().now(query).exit)
    this.runs.endTimed()
  }

  /** Ends all queries, so that their clients continue at another node. */
  dismiss(why: string): void {
    for (const client of [...this.clients]) client.dismiss(why)
  }

  stop(why: string): void {
    this.dismiss(why)
    this.cancelRest()
  }

  /** Takes the readers that need no run, up to those that do. Returns the latter, one for each that are likely to be equal. */
  private missingOf<R extends Reader>(stale: Set<R>, take: (reader: R, result?: Result) => void): ReadonlyArray<R> {
    const missing = new Map<string, R>()
    for (const reader of stale) {
      const result = reader.run === undefined ? this.runs.find(reader) : undefined
      if (reader.run !== undefined || result !== undefined) take(reader, result)
      else if (
        !missing.has(reader.likelyKey) && missing.set(reader.likelyKey, reader).size === knobs.maxQueriesTogether
      ) break
    }
    return [...missing.values()]
  }

  private work(): void {
    const { after, nowMs } = this.with
    const startMs = nowMs()
    this.creditMs = Math.min(burstMs, this.creditMs + share * (startMs - this.countedMs))
    for (const client of this.ready) {
      if (this.creditMs < 0 || nowMs() - startMs >= sliceMs) break
      this.ready.delete(client)
      if (client.isReady) client.step()
    }
    this.countedMs = startMs
    this.creditMs -= nowMs() - startMs
    this.isScheduled = this.ready.size > 0
    if (this.isScheduled) this.cancelRest = after(Math.max(1, -this.creditMs / share), () => this.work())
  }
}
