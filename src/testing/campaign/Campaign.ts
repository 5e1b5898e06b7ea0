/**
 * Runs a campaign: many simulated days, each with its own seed, until one fails.
 *
 * @module
 */
import { Clock, Effect, Random, Struct } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Dice } from "../faults/Dice.ts"
import * as Coverage from "./Coverage.ts"
import { type Choice, dayOf, Guide, simulate } from "./Guide.ts"
import type { Subject } from "./Subject.ts"
import { isOnlyCostly, isPassed, type Verdict } from "./Verdict.ts"
import type { Failure, Task, WorkerPool } from "./WorkerPool.ts"

/** What to simulate, and for how long. */
export interface Options {
  /** The subjects, which take turns. */
  readonly subjects: ReadonlyArray<Subject>
  /** The first seed. */
  readonly from: number
  /** The number of seeds for each subject; may be infinite. */
  readonly seeds: number
  /** No day begins after this time, in real milliseconds; may be infinite. */
  readonly withinMs: number
  /** How long faults strike on each day, in virtual milliseconds. */
  readonly durationMs: number
  /** Whether to continue after a failed day. A guided campaign always does after one that only cost too much. */
  readonly keepsGoing: boolean
  /**
   * Whether to add small days and their variations, and to spend the time where new states turn up. `seeds` is then the
   * mean number of days of a subject. Default: false.
   *
   * An abstract state is a kind of message, with the modes of its sender and receiver, and which of them is ahead in
   * each ballot and log. Half of the time goes to the subjects and kinds of days that still reach new ones, and the
   * rest is shared equally. The report says how many states the last days added.
   */
  readonly isGuided?: boolean
}

const forms: Forms<Options> = {
  subjects: "array",
  from: "number",
  seeds: "number",
  withinMs: "number",
  durationMs: "number",
  keepsGoing: "boolean",
  isGuided: "boolean",
}

/** The progress of a campaign, or its result. */
export interface Progress {
  readonly days: number
  readonly simulatedMs: number
  readonly elapsedMs: number
  /** The verdicts of the failed days, in the order in which they were found. */
  readonly failures: ReadonlyArray<Verdict>
  /** The coverage of each subject, in the order of the subjects. */
  readonly coverage: ReadonlyArray<Coverage.Coverage>
}

/** @deprecated Use `Progress`. */
export type Standing = Progress

function* tasks({ durationMs, from, seeds, subjects }: Options): Generator<Task, undefined> {
  for (let seed = from; seed < from + seeds; seed++) {
    for (const subject of subjects) yield dayOf(subject, seed, durationMs)
  }
}

/** Adds the verdict of one more day. */
const after = (progress: Progress, verdict: Verdict, elapsedMs: number, searched?: Coverage.Searched): Progress => ({
  days: progress.days + 1,
  simulatedMs: progress.simulatedMs + verdict.simulatedMs,
  elapsedMs,
  failures: isPassed(verdict) ? progress.failures : [...progress.failures, verdict],
  coverage: progress.coverage.map((one) =>
    one.subject === verdict.subject ? { ...Coverage.add(one, verdict), ...searched && { searched } } : one
  ),
})

/** Simulates the days, as many at once as the pool has workers. Calls `onProgress` after each day. */
export const run: <E = never, R = never>(
  options: Options,
  pool: WorkerPool,
  onProgress: (progress: Progress, latest: Verdict) => Effect.Effect<void, E, R>,
) => Effect.Effect<Progress, Failure | E, R> = Effect.fnUntraced(function* (options, pool, onProgress) {
  checkOptions("Campaign.run", options, forms, "misspellings")
  const clock = yield* Clock.Clock
  const beganMs = monotonicMs(clock)
  const elapsedMs = () => monotonicMs(clock) - beganMs
  const coverage = options.subjects.map(Coverage.none)
  let progress: Progress = { days: 0, simulatedMs: 0, elapsedMs: 0, failures: [], coverage }
  const all = tasks(options)
  const dice = new Dice(yield* Random.withSeed(Effect.service(Random.Random), options.from))
  const guide = options.isGuided ? new Guide([...tasks({ ...options, seeds: 1 })], dice) : undefined
  const ends = (failed: Verdict) => !options.keepsGoing && !(options.isGuided && isOnlyCostly(failed))
  const next = (): Choice | undefined => {
    if (elapsedMs() >= options.withinMs || progress.failures.some(ends)) return undefined
    const task = all.next().value
    return task && guide ? guide.next() : task
  }
  const worker = Effect.gen(function* () {
    for (let task = next(); task !== undefined; task = next()) {
      const [beforeMs, observed] = [elapsedMs(), yield* simulate(task, options.subjects, pool)]
      const verdict = Struct.omit(observed, ["states"])
      progress = after(progress, verdict, elapsedMs(), guide?.note(task, observed, elapsedMs() - beforeMs))
      yield* onProgress(progress, verdict)
    }
  })
  yield* Effect.all(Array.from({ length: pool.size }, () => worker), { concurrency: "unbounded", discard: true })
  return progress
})
