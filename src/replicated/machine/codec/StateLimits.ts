/**
 * Time limits for the code that reads a stored state as a whole: its Schema, and its migrations. No single row can take the blame
 * for an overrun there, so this version then refuses the state, until its process ends.
 *
 * @module
 */
import { Option } from "effect"
import { memoize } from "effect/Function"
import type { Watchdog } from "../run/slice.ts"
import { RowLimits } from "./RowLimits.ts"
import { bytesPerMs, triesAfter, withinProcessorTime } from "./StepLimits.ts"

/** The first try of a load. Its samples of rows must not get the time of a whole state. */
const firstTryMs = 500

/** Other leaders wait for 30 seconds. A single node can take longer, and a large state may need that. */
const limitOf = (bytes: number): number => 30_000 + Math.min(bytes / 1000, 600_000)

/** Work on a whole state, which may run more than once. */
interface Task<A> {
  /** The code that it runs, in words. */
  readonly code: string
  readonly bytes: () => number
  readonly run: () => A
}

/** The limits of one service at one node. */
export class StateLimits {
  private readonly tables = new Map<object, RowLimits>()
  private readonly overruns = new Map<string, Error>()
  private overrunsOfWrites = 0
  private readonly watchdog: Watchdog

  constructor(watchdog: Watchdog) {
    this.watchdog = watchdog
  }

  ofTable(codec: object): RowLimits {
    let limits = this.tables.get(codec)
    if (limits === undefined) this.tables.set(codec, limits = new RowLimits(this.watchdog))
    return limits
  }

  /** Runs a task that takes samples of tables, unless they are suspect. */
  load<A>(task: Task<A>): A {
    if (this.watchdog.isUnderLimit() || this.overruns.has(task.code)) return this.run(task)
    this.blamesTable()
    do {
      const result = this.watchdog.within(firstTryMs, task.run)
      if (Option.isSome(result)) return result.value
    } while (this.blamesTable())
    return this.run(task)
  }

  /** Throws if a task overruns, or has done so before. */
  run<A>({ bytes, code, run }: Task<A>): A {
    if (this.overruns.has(code)) throw this.overruns.get(code)
    if (this.watchdog.isUnderLimit()) return run()
    const limitMs = limitOf(bytes())
    do {
      const result = withinProcessorTime(this.watchdog, limitMs, run)
      if (Option.isSome(result)) return result.value
    } while (this.blamesTable())
    const error = new Error(
      `${code} was stopped after ${Math.round(limitMs / 1000)} seconds (look for an endless loop)`,
    )
    this.overruns.set(code, error)
    throw error
  }

  /** Runs code on a transaction's writes of this length, with the limits of one row. Gives nothing if it overruns. */
  runOnWrites<A>(length: number, run: () => A): Option.Option<A> {
    for (const limitMs of triesAfter(this.overrunsOfWrites)) {
      const result = withinProcessorTime(this.watchdog, limitMs + length / bytesPerMs, run)
      if (Option.isSome(result)) return result
    }
    this.overrunsOfWrites++
    return Option.none()
  }

  /** Whether a stop turns out to be the first overrun of some table. */
  private blamesTable(): boolean {
    const suspects = this.tables.values().filter((table) => table.isSuspect && !table.hasOverruns).toArray()
    for (const table of suspects) table.judgeStop()
    return suspects.some((table) => table.hasOverruns)
  }
}

/** All readers of a service share its limits, at the node with this watchdog. */
export const limitsAt: (watchdog: Watchdog) => (service: object) => StateLimits = memoize((watchdog) =>
  memoize(() => new StateLimits(watchdog))
)
