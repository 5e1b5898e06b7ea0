/**
 * Time limits for the code that reads the stored rows of a table: its migrations, its Schema, and the functions of its keys. A new
 * version meets old rows outside any handler, and an endless loop on one of them would hang every node.
 *
 * A limit costs more than most steps. So many rows share one, and steps get their own only after that has stopped them.
 * A row whose step has overrun counts as refused.
 *
 * @module
 */
import { Array as Arr, Option, Result } from "effect"
import { Recent } from "../../../internal/Recent.ts"
import type { Key } from "../../../model/table/Key.ts"
import type { Row } from "../../../model/table/Rows.ts"
import { bytesOf } from "../deploy/room.ts"
import type { Watchdog } from "../run/slice.ts"
import { digestOfRow } from "../stored/Stored.ts"
import { type Step, StepLimits, type Values } from "./StepLimits.ts"

/** The rows that share a limit, at most. No further one begins after `ms`. */
const group = { rows: 256, length: 262_144, ms: 2, limitMs: 30 }

/** How many slow rows of a table are remembered. */
const maxSlowRows = 1024

interface OfRow {
  readonly code: string
  readonly key: Key
  readonly row: Row
}

type RowStep<A> = OfRow & Step<A>

type Entry = readonly [Key, Row]
type Steps<A> = (key: Key, row: Row) => A

const ofRows: Values<OfRow> = {
  nameOf: ({ code, key, row }) => JSON.stringify([code, key, digestOfRow(row, undefined)]),
  bytesOf: ({ row }) => bytesOf(row.stored),
}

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

/** Adds the results of the first rows. Returns false if it is stopped. */
const applyToSome = <A>(
  entries: ReadonlyArray<Entry>,
  steps: Steps<A>,
  { clock, within }: Watchdog,
  results: Map<Entry, A>,
): boolean => {
  const stopMs = clock() + group.limitMs
  return Option.contains(
    within(group.limitMs, () => {
      const untilMs = clock() + group.ms
      for (const entry of entries) {
        const result = steps(...entry)
        const nowMs = clock()
        // Native code may have turned the stop into an error.
        if (nowMs >= stopMs) return false
        results.set(entry, result)
        if (nowMs >= untilMs) break
      }
      return true
    }),
    true,
  )
}

/** The limits of one table at one node. Without a watchdog, it stops nothing. */
export class RowLimits {
  private readonly steps = new StepLimits(ofRows)
  /** The keys of the rows at which a shared limit has run out, as JSON. */
  private slowRows: Recent<true> | undefined
  /** A stop skips `finally`, so it leaves its step here. */
  private underWay: RowStep<unknown> | undefined
  /** Whether the latest row was too slow to share a limit. The next one may be like it. */
  private wasSlow = false
  private limitsEachStep = false
  private readonly watchdog: Watchdog | undefined

  constructor(watchdog?: Watchdog) {
    this.watchdog = watchdog
  }

  get hasOverruns(): boolean {
    return this.steps.hasOverruns
  }

  /** Whether any row may be endless, so that work which can wait should leave the rows alone. */
  get isSuspect(): boolean {
    return this.hasOverruns || this.underWay !== undefined
  }

  /** Runs a step. Unless this is within `map` or `stepByStep`, the caller must have a time limit. */
  run<A>(step: RowStep<A>): A {
    if (this.watchdog === undefined) return step.run()
    this.steps.check(step)
    if (this.limitsEachStep) return this.steps.run(step, this.watchdog)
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
    if (underWay && watchdog) Result.try(() => this.steps.run(underWay, watchdog))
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
      if (!ahead.has(entry) && !this.wasSlow) ahead = this.lookAhead(entries.slice(at), steps, watchdog)
      const beginMs = watchdog.clock()
      const result = ahead.get(entry) ?? this.stepByStep(() => steps(...entry))
      this.wasSlow = watchdog.clock() - beginMs >= group.limitMs
      return result
    }
    for (const [at, entry] of entries.entries()) yield [entry[0], entry[1], () => resultOf(entry, at)]
  }

  /** The results of the first rows. It ends before a row that is known to be slow, and notes the one that it is stopped in. */
  private lookAhead<A>(entries: ReadonlyArray<Entry>, steps: Steps<A>, watchdog: Watchdog): Map<Entry, A> {
    const { slowRows } = this
    const some = slowRows ? Arr.takeWhile(entries, ([key]) => !slowRows.get(JSON.stringify(key))) : entries
    const results = new Map<Entry, A>()
    if (some.length === 0 || applyToSome(some, steps, watchdog, results)) return results
    // That row is judged in its turn.
    this.underWay = undefined
    const [key] = some[results.size] ?? []
    if (key !== undefined) (this.slowRows ??= new Recent(maxSlowRows)).set(JSON.stringify(key), true)
    return results
  }
}

export const noRowLimits: RowLimits = new RowLimits()
