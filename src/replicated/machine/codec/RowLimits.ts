/**
 * Time limits for the code that reads the stored rows of a table: its migrations, its Schema, and the functions of its keys. A new
 * version meets old rows outside any handler, and an endless loop on one of them would hang every node.
 *
 * A *step* is one such piece of code on one row. Once it has overrun, it throws for that row, which then counts as refused.
 * A limit costs more than most steps. So many rows share one, and steps get their own only after that has stopped them.
 *
 * @module
 */
import { Option, Result } from "effect"
import { Recent } from "../../../internal/Recent.ts"
import type { Key } from "../../../model/table/Key.ts"
import type { Row } from "../../../model/table/Rows.ts"
import { bytesOf } from "../deploy/room.ts"
import type { Watchdog } from "../run/slice.ts"
import { digestOfRow } from "../stored/Stored.ts"

/** The rows that share a limit, at most. No further one begins after `ms`. */
const group = { rows: 256, length: 262_144, ms: 2, limitMs: 30 }

/** A long row gets more time. */
export const bytesPerMs = 1000

/** The tries of a step, after so many overruns in its table. A single short try could fall into a garbage collection. */
export const triesAfter = (overruns: number): ReadonlyArray<number> =>
  overruns === 0 ? [1000] : overruns < 4 ? [250] : [10, 25]

const fading = 0.99

/** How many overruns of a table are remembered. */
const maxRemembered = 65_536

/** On a busy machine, a function gets up to this many times its limit. */
const maxStretch = 9

/** Like `within`, but it tries again with more time if the process has had the processor for less than a third of the limit. */
export const withinProcessorTime = <A>(watchdog: Watchdog, limitMs: number, run: () => A): Option.Option<A> => {
  for (let stretch = 1;; stretch *= 3) {
    let beginMs = Infinity
    const result = watchdog.within(stretch * limitMs, () => {
      beginMs = watchdog.processorMs()
      return run()
    })
    if (Option.isSome(result) || stretch === maxStretch || watchdog.processorMs() - beginMs >= limitMs / 3) {
      return result
    }
  }
}

/** The error of a step that has overrun. */
export class EndlessStep extends Error {}

interface Step<A> {
  /** The code that it runs, in words. */
  readonly code: string
  readonly key: Key
  readonly row: Row
  readonly run: () => A
}

type Entry = readonly [Key, Row]
type Steps<A> = (key: Key, row: Row) => A

const nameOf = ({ code, key, row }: Step<unknown>): string => JSON.stringify([code, key, digestOfRow(row, undefined)])

const errorOf = ({ code }: Step<unknown>): Error =>
  new EndlessStep(`takes too long in ${code}, and was stopped (look for an endless loop)`)

function* groupsOf(entries: Iterable<Entry>): Generator<Array<Entry>> {
  let open: Array<Entry> = []
  let length = 0
  for (const entry of entries) {
    length += entry[1].length
    if (open.push(entry) < group.rows && length < group.length) continue
    yield open
    open = []
    length = 0
  }
  yield open
}

/** The results of the first rows; none if the very first is stopped. */
const applyToSome = <A>(entries: ReadonlyArray<Entry>, steps: Steps<A>, { clock, within }: Watchdog): Map<Entry, A> => {
  const stopMs = clock() + group.limitMs
  const results = new Map<Entry, A>()
  within(group.limitMs, () => {
    const untilMs = clock() + group.ms
    for (const entry of entries) {
      const result = steps(...entry)
      const nowMs = clock()
      // Native code may have turned the stop into an error.
      if (nowMs < stopMs) results.set(entry, result)
      if (nowMs >= untilMs) return
    }
  })
  return results
}

/** The limits of one table at one node. Without a watchdog, it stops nothing. */
export class RowLimits {
  private overruns = 0
  /** About the longest that a step has taken lately, under a limit of its own. */
  private usualMs = 0
  private readonly endless = new Recent<true>(maxRemembered)
  /** A stop skips `finally`, so it leaves its step here. */
  private underWay: Step<unknown> | undefined
  /** Whether the latest row was too slow to share a limit. The next one may be like it. */
  private wasSlow = false
  private limitsEachStep = false
  private readonly watchdog: Watchdog | undefined

  constructor(watchdog?: Watchdog) {
    this.watchdog = watchdog
  }

  get hasOverruns(): boolean {
    return this.overruns > 0
  }

  /** Whether any row may be endless, so that work which can wait should leave the rows alone. */
  get isSuspect(): boolean {
    return this.hasOverruns || this.underWay !== undefined
  }

  /** Runs a step. Unless this is within `map` or `stepByStep`, the caller must have a time limit. */
  run<A>(step: Step<A>): A {
    if (this.watchdog === undefined) return step.run()
    if (this.hasOverruns && this.endless.get(nameOf(step))) throw errorOf(step)
    if (this.limitsEachStep) return this.runAlone(step, this.watchdog)
    try {
      this.underWay = step
      return step.run()
    } finally {
      this.underWay = undefined
    }
  }

  /** If another limit has stopped a step, finds out whether that was its own fault. Call it outside any limit. */
  judgeStop(): void {
    const { underWay, watchdog } = this
    this.underWay = undefined
    // Its next reader gets the same error.
    if (underWay && watchdog) Result.try(() => this.runAlone(underWay, watchdog))
  }

  /**
   * Gives each row with a function that applies `steps` to it. Call that outside any limit. `steps` may also run for some of the
   * next rows then, and it may run twice for a row.
   */
  *map<A>(entries: Iterable<Entry>, steps: Steps<A>): Generator<readonly [Key, Row, () => A]> {
    const { watchdog } = this
    if (watchdog === undefined) {
      for (const [key, row] of entries) yield [key, row, () => steps(key, row)]
    } else {
      for (const some of groupsOf(entries)) yield* this.mapGroup(some, steps, watchdog)
    }
  }

  /** Gives each step of some work a limit of its own, unless all of it has one. */
  stepByStep<A>(work: () => A): A {
    if (this.watchdog === undefined || this.watchdog.isUnderLimit()) return work()
    try {
      this.underWay = undefined
      this.limitsEachStep = true
      return work()
    } finally {
      this.limitsEachStep = false
    }
  }

  private *mapGroup<A>(
    entries: ReadonlyArray<Entry>,
    steps: Steps<A>,
    watchdog: Watchdog,
  ): Generator<readonly [Key, Row, () => A]> {
    let ahead = new Map<Entry, A>()
    const resultOf = (entry: Entry, at: number): A => {
      if (!ahead.has(entry) && !this.wasSlow) ahead = applyToSome(entries.slice(at), steps, watchdog)
      const beginMs = watchdog.clock()
      const result = ahead.get(entry) ?? this.stepByStep(() => steps(...entry))
      this.wasSlow = watchdog.clock() - beginMs >= group.limitMs
      return result
    }
    for (const [at, entry] of entries.entries()) yield [entry[0], entry[1], () => resultOf(entry, at)]
  }

  private runAlone<A>(step: Step<A>, watchdog: Watchdog): A {
    const extraMs = 2 * this.usualMs + bytesOf(step.row.stored) / bytesPerMs
    for (const limitMs of triesAfter(this.overruns)) {
      const beginMs = watchdog.clock()
      const result = withinProcessorTime(watchdog, limitMs + extraMs, step.run)
      if (Option.isNone(result)) continue
      this.usualMs = Math.max(watchdog.clock() - beginMs, fading * this.usualMs)
      return result.value
    }
    this.overruns++
    this.endless.set(nameOf(step), true)
    throw errorOf(step)
  }
}

export const noRowLimits: RowLimits = new RowLimits()
