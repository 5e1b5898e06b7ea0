/**
 * The runs of live queries whose answers still hold. Equal queries share one, and it ends when something that it has read
 * changes.
 *
 * @module
 */
import { Sha256 } from "../../../internal/hashes.ts"
import { knobs } from "../../../internal/knobs.ts"
import { Recent } from "../../../internal/Recent.ts"
import { unshareAll } from "../../../internal/unshared.ts"
import type { Procedure } from "../../machine/service/Procedure.ts"
import type * as Provided from "../../machine/callers/Provided.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"
import type { Call } from "../../machine/service/Service.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { jsonOfExit } from "../../wire/frames.ts"
import type { Exit } from "../../wire/messages.ts"
import { type Answer, isLong, type LongAnswers } from "../reads/LongAnswers.ts"
import { type Query, type Reading, runnableOf } from "../reads/Queries.ts"
import { ReadIndex } from "./ReadIndex.ts"

/** Answers that depend on the time are renewed when the log's time has moved this far. */
const timeStepMs = 1000

/** A hash, because texts may be long. */
const digestOf = (text: string): string => {
  if (text.length < 64) return text
  const hash = new Sha256()
  hash.add(text)
  return hash.hex()
}

/** An answer may be cut from far longer texts, which must not stay in memory with it. To copy a long one would take too long. */
const toKeep = ({ exit, length }: Answer): Exit =>
  length >= knobs.longAnswerLength || unshareAll(exit) ? exit : JSON.parse(jsonOfExit(exit))

/** One client's live query. */
export class Reader {
  /** `undefined` while it needs a new answer. */
  run: Run | undefined
  /** Whether its last answer depended on the caller. */
  hasCaller = false
  /** Told when its run ends. */
  onStale: () => void = () => {}
  query: Query
  readonly runnable: Runnable
  /** Equal for equal queries: of any caller, and of the same one. */
  readonly key: string
  readonly ownKey: string

  constructor(query: Query, values: Provided.Values | undefined) {
    const { isLocal, payload, procedure, service } = query.request
    this.query = query
    this.runnable = { ...runnableOf(query), isRerun: true }
    this.key = JSON.stringify([service, procedure, payload, isLocal])
    this.ownKey = values === undefined ? this.key : this.key + JSON.stringify(values)
  }

  /** The key under which its next answer is likely to be shared. */
  get likelyKey(): string {
    return this.hasCaller ? this.ownKey : this.key
  }
}

/** A run whose answer holds for the present state. Invariant: `reader.run === this` for exactly its readers. */
export interface Run {
  readonly key: string
  readonly procedure: Procedure
  /** Of its answer. A long one gets it when it is ready to be sent. */
  digest: string | undefined
  readonly hasTime: boolean
  readonly hasCaller: boolean
  readonly readers: Set<Reader>
  leaveIndex: () => void
}

/** A run with its answer. */
export interface Result extends Pick<Reading, "exit" | "length" | "hasToldTime" | "obstacle"> {
  readonly run: Run
}

export class Runs {
  private readonly index = new ReadIndex<Run>()
  /** The oldest first. */
  private readonly byProcedure = new Map<Procedure, Set<Run>>()
  private readonly timed = new Set<Run>()
  /** The latest answers, by the keys of their runs. */
  private readonly kept = new Recent<Result>(knobs.maxKeptAnswersLength)
  /** The procedures whose answers have changed by themselves. */
  private readonly unpredictable = new Set<Procedure>()
  /** The number of batches at the last look, and what every handler was told then. */
  private batches = 0
  private told: Pick<Call, "quota" | "restoreIndex"> = {}
  private renewedMs = 0
  private readonly machine: StateMachine
  private readonly longAnswers: LongAnswers

  constructor(machine: StateMachine, longAnswers: LongAnswers) {
    this.machine = machine
    this.longAnswers = longAnswers
  }

  /** An answer that this reader may get. Call `observe` first. */
  find({ key, ownKey }: Reader): Result | undefined {
    const shared = this.kept.get(key)
    return shared !== undefined && !shared.run.hasCaller ? shared : this.kept.get(ownKey)
  }

  /** Adds a run that has just been made for a reader, after `observe`. Follow it with `join` or `release`. */
  add(reader: Reader, reading: Reading): Result {
    const { basis, hasToldTime, length, obstacle } = reading
    const { procedure } = reader.query.accepted.located
    // It is unknown what a run has read that was stopped.
    const { hasCaller = true, hasTime = true, reads = new Map() } = basis ?? {}
    const key = hasCaller ? reader.ownKey : reader.key
    const readers = new Set<Reader>()
    const run: Run = { key, procedure, digest: undefined, hasTime, hasCaller, readers, leaveIndex: () => {} }
    run.leaveIndex = this.index.add(run, reads)
    this.byProcedure.set(procedure, (this.byProcedure.get(procedure) ?? new Set()).add(run))
    if (hasTime || this.unpredictable.has(procedure)) this.timed.add(run)
    this.digest(reading, (digest) => run.digest = digest)
    const result = { run, exit: toKeep(reading), hasToldTime, obstacle, length }
    this.kept.set(key, result, result.length)
    return result
  }

  join(reader: Reader, run: Run): void {
    reader.run = run
    reader.hasCaller = run.hasCaller
    run.readers.add(reader)
  }

  leave(reader: Reader): void {
    const { run } = reader
    reader.run = undefined
    run?.readers.delete(reader)
    if (run !== undefined) this.release(run)
  }

  /** Ends a run if it has no readers. */
  release(run: Run): void {
    if (run.readers.size === 0) this.end(run)
  }

  /** Ends the runs that the batches since the last call have affected. */
  observe(): void {
    const { machine: { batches, limits: { quota }, nowMs, restoration }, told } = this
    if (batches === this.batches) return
    this.batches = batches
    this.told = { quota, restoreIndex: restoration?.index }
    if (quota !== told.quota || restoration?.index !== told.restoreIndex) return this.endAll()
    for (const run of this.index.affected()) this.end(run)
    if (nowMs - this.renewedMs >= timeStepMs) this.endTimed()
  }

  /** Ends all runs, as after a snapshot has replaced the state. */
  endAll(): void {
    for (const runs of this.byProcedure.values()) for (const run of runs) this.end(run)
  }

  /** Ends the runs that depend on the time. */
  endTimed(): void {
    this.renewedMs = this.machine.nowMs
    for (const run of this.timed) this.end(run)
  }

  /**
   * No read set shows `Date.now` or a variable of a module. So this chooses one query of each procedure to run again, each
   * in its turn. Pass the answer to `probed`.
   */
  *toProbe(): Generator<Reader> {
    for (const runs of this.byProcedure.values()) {
      const [oldest] = runs
      const [reader] = oldest === undefined ? [] : oldest.readers
      if (oldest === undefined || reader === undefined) continue
      runs.delete(oldest)
      runs.add(oldest)
      if (!this.timed.has(oldest)) yield reader
    }
  }

  /** If a run still holds and has another answer now, all queries of its procedure count as depending on the time. */
  probed(run: Run, answer: Answer): void {
    this.digest(answer, (digest) => {
      this.observe()
      const runs = this.byProcedure.get(run.procedure)
      if (runs?.has(run) !== true || digest === run.digest) return
      this.unpredictable.add(run.procedure)
      for (const one of runs) this.timed.add(one)
    })
  }

  private digest(answer: Answer, then: (digest: string) => void): void {
    if (isLong(answer)) this.longAnswers.digest(answer, then)
    else then(digestOf(jsonOfExit(answer.exit)))
  }

  private end(run: Run): void {
    const runs = this.byProcedure.get(run.procedure)
    if (runs?.delete(run) !== true) return
    if (runs.size === 0) this.byProcedure.delete(run.procedure)
    this.timed.delete(run)
    if (this.kept.get(run.key)?.run === run) this.kept.delete(run.key)
    run.leaveIndex()
    for (const reader of run.readers) {
      reader.run = undefined
      reader.onStale()
    }
    run.readers.clear()
  }
}
