/**
 * Finds the rows of a service's tables that are due. Each table has them in an index, so nobody scans the state.
 *
 * @module
 */
import { Predicate, Result, Schema } from "effect"
import { checkOptions } from "../../../internal/options.ts"
import { isObject } from "../../../model/storable/freeze.ts"
import { partAt, tablesIn } from "../../../model/storable/Storable.ts"
import type { DueIndex } from "../../../model/table/Definition.ts"
import { compare, Cursor, type Key, spanOf } from "../../../model/table/Key.ts"
import { TableValue } from "../../../model/table/value.ts"
import { skippedMs } from "../limits.ts"
import type { Any, Body, Call, DueCall, DueHandler, DueOutcome, Stop, TurnOptions } from "../service/Service.ts"
import { timeOf, type Timestamp } from "../run/Timestamp.ts"

/** A table of a state, and the handler of its due rows. */
export interface DueTable {
  /** Where the handler is in the service's definition, as in "onDue.timers". */
  readonly name: string
  /** The names that lead from the state to the table. */
  readonly path: ReadonlyArray<string>
  readonly handle: DueHandler<unknown, unknown, unknown>
  readonly turns: TurnOptions<unknown, unknown, unknown> | undefined
  /** See `builtIn`. */
  readonly isBuiltIn: boolean
}

const turnsOfHandlers = new WeakMap<object, object>()
const builtInHandlers = new WeakSet<object>()

/**
 * Lets the owners of a table's due rows take turns, so that one with many or slow rows holds up no others. The result is a
 * handler for `onDue`. Under PBFT and Mencius the options have no effect, since every replica must run the rows in one order.
 */
export const inTurns = <State, Row, Change = never, Used extends string = never>(
  handler: DueHandler<State, Row, Change, Used>,
  options: NoInfer<TurnOptions<State, Row, Change, Used>>,
): DueHandler<State, Row, Change, Used> => {
  checkOptions("inTurns", options, { ownersOf: "function", callOf: "function", onStop: "function" }, "all")
  if (options.ownersOf === undefined) throw new TypeError('inTurns needs the option "ownersOf"')
  const own: typeof handler = (state, row, call) => handler(state, row, call)
  turnsOfHandlers.set(own, options)
  return own
}

/**
 * Marks a result of `inTurns` as Synod's own. Its `ownersOf` and `callOf` need no time limit, and its `onStop` keeps the row.
 * The rows in its index "due" may run in any order.
 */
export const builtIn = <Handler extends object>(handler: Handler): Handler => {
  builtInHandlers.add(handler)
  return handler
}

const nameOf = (root: string, path: ReadonlyArray<string>): string => [root, ...path].join(".")

const hasDueRows = (part: unknown): part is TableValue =>
  part instanceof TableValue && part.definition.dueIndexes.length > 0

// The types of `ReplicatedService.make` and of `inTurns` ensure that these fit the table.
const tableOf = (handler: object, path: ReadonlyArray<string>): DueTable => ({
  name: nameOf("onDue", path),
  path,
  handle: handler as DueTable["handle"],
  turns: turnsOfHandlers.get(handler) as DueTable["turns"],
  isBuiltIn: builtInHandlers.has(handler),
})

const handlersIn = (onDue: unknown, path: ReadonlyArray<string>): ReadonlyArray<DueTable> =>
  typeof onDue === "function"
    ? [tableOf(onDue, path)]
    : isObject(onDue)
    ? Object.keys(onDue).sort().flatMap((name) => handlersIn(onDue[name], [...path, name]))
    : []

/**
 * The tables whose due rows a service handles, sorted by name. Throws if the initial state shows that a handler has no
 * rows, or that rows have no handler.
 */
export const dueTablesOf = (
  { deadlines, initial, onDue }: Any,
  refuse: (problem: string) => Error,
): ReadonlyArray<DueTable> => {
  const tables = handlersIn(onDue, [])
  for (const { name, path } of tables) {
    const part = partAt(initial, path)
    if (Predicate.isNullish(part) || hasDueRows(part)) continue
    throw refuse(
      `${name} has no rows to handle; make ${nameOf("state", path)} a table with the option "due" or "dueDate"`,
    )
  }
  // Deadlines may read the index themselves.
  for (const [path, table] of deadlines === undefined ? tablesIn(initial) : []) {
    const name = nameOf("onDue", path)
    if (!hasDueRows(table) || tables.some((handled) => handled.name === name)) continue
    throw refuse(`nothing handles the due rows of ${nameOf("state", path)}; add the handler ${name}`)
  }
  return tables
}

/** The service's time of a key in one of the two indexes. */
const timeIn = (index: DueIndex, key: Key, timestamp: Timestamp): number =>
  index === "due" ? Number(key) : timeOf(Number(key), timestamp)

const skippedName = ({ name }: DueTable, index: DueIndex): string => index === "due" ? name : `${index} of ${name}`

const wholeSpans = { due: spanOf({ index: "due" }), dueDate: spanOf({ index: "dueDate" }) }

/** It runs after every change of a table, and a range would take several times as long. */
const firstIn = (rows: TableValue, index: DueIndex, after: Cursor | undefined): Cursor | undefined => {
  if (!rows.isBuilt(index)) return undefined
  const first = rows.firstIn(after === undefined ? wholeSpans[index] : spanOf({ index, after }))
  return first && [first.indexKey, first.key]
}

/** Whether one position in an index comes after another. */
export const isAfter = (a: Cursor, b: Cursor): boolean => (compare(a[0], b[0]) || compare(a[1], b[1])) > 0

/** A row that is due at some time, or at some date. */
export class DueRow {
  readonly table: DueTable
  readonly index: DueIndex
  readonly atMs: number
  readonly key: Key
  /** Whether its handler has died or met a lock, so that it must wait for a later try. */
  isSkipped = false

  constructor(table: DueTable, index: DueIndex, [atMs, key]: Cursor) {
    this.table = table
    this.index = index
    this.atMs = Number(atMs)
    this.key = key
  }

  get position(): Cursor {
    return [this.atMs, this.key]
  }

  /** Runs the handler, or `onStop` in its place. It gets the row from the state that it gets, which may be a copy. */
  handle(state: unknown, call: Call, stop?: Stop): Body<DueOutcome<unknown, unknown>> {
    const { handle, path, turns } = this.table
    const rows = partAt(state, path)
    if (!hasDueRows(rows)) throw new Error(`${nameOf("state", path)} is no longer a table`)
    const row = rows.get(this.key)
    return stop !== undefined && turns?.onStop !== undefined
      ? turns.onStop(state, row, stop, call)
      : handle(state, row, call)
  }

  /** Whether a new state has this row, as overdue as before. If it was overdue in both ways, a handler may mend either. */
  isLeftIn(state: unknown, before: unknown, timestamp: Timestamp): boolean {
    const rows = partAt(state, this.table.path)
    const oldRows = partAt(before, this.table.path)
    if (!hasDueRows(rows) || !hasDueRows(oldRows)) return false
    if (!rows.has(this.key)) return false
    return oldRows.definition.dueIndexes.every((name) => {
      const [atMs, nextMs] = [oldRows, rows].map((table) =>
        table.has(this.key) ? table.definition.index(name).keyOf(table.get(this.key)) : undefined
      )
      return atMs === undefined || timeIn(name, atMs, timestamp) > timestamp.nowMs || nextMs === atMs
    })
  }
}

/** After a defect: the last row that failed in each index, and when to try them again. */
export const Skipped = Schema.Struct({ untilMs: Schema.Natural, after: Schema.Record(Schema.String, Cursor) })
export type Skipped = typeof Skipped.Type

type First = { [Index in DueIndex]?: DueRow }

/** The due rows of a running service. A row whose handler dies is skipped for a while, so that it holds up no others. */
export class DueRows {
  skipped: Skipped | undefined
  /** `undefined` if it must be looked up again. */
  private knownFirst: First | undefined
  private state: unknown
  readonly tables: ReadonlyArray<DueTable>

  constructor(tables: ReadonlyArray<DueTable> = [], skipped?: Skipped) {
    this.tables = tables
    this.skipped = skipped
  }

  /** When the next row is due by the service's time, or skipped rows are tried again. */
  get due(): number | undefined {
    const { first: { due }, skipped } = this
    return skipped === undefined ? due?.atMs : Math.min(skipped.untilMs, due?.atMs ?? Infinity)
  }

  /** When the next row is due by the date. */
  get dueDate(): number | undefined {
    return this.first.dueDate?.atMs
  }

  /** How many rows its tables have, whether they are due or not. */
  get size(): number {
    let size = 0
    for (const table of this.tables) size += this.rowsOf(table)?.size ?? 0
    return size
  }

  /** Takes a new state. If a table has changed, the next look at the first row costs O(log n) per table. Returns whether one has. */
  follow(state: unknown): boolean {
    const last = this.state
    this.state = state
    const hasChanged = this.tables.some(({ path }) => partAt(state, path) !== partAt(last, path))
    if (hasChanged) this.knownFirst = undefined
    return hasChanged
  }

  /** The row that is most overdue, if any. */
  firstAt(timestamp: Timestamp): DueRow | undefined {
    this.endSkipping(timestamp)
    return this.mostOverdueAt(timestamp)
  }

  /** Gives skipped rows their next turn, if it is time for that, and no other row is due. */
  endSkipping(timestamp: Timestamp): void {
    if (this.skipped === undefined || this.skipped.untilMs > timestamp.nowMs) return
    if (this.mostOverdueAt(timestamp) === undefined) this.skipped = this.knownFirst = undefined
  }

  /** The present rows of a table; `undefined` if the state has no such table now. */
  rowsOf({ path }: DueTable): TableValue | undefined {
    const rows = partAt(this.state, path)
    return hasDueRows(rows) ? rows : undefined
  }

  /** The call that a row stands for. If its table's function throws, the handler will report a row that cannot be read. */
  callOf({ key, table }: DueRow): DueCall | undefined {
    const callOf = table.turns?.callOf
    return callOf && Result.getOrUndefined(Result.try(() => callOf(this.rowsOf(table)?.get(key))))
  }

  /** Whether a row is still due at the time at which it was found. */
  has({ atMs, index, key, table }: DueRow): boolean {
    return this.rowsOf(table)?.keyIn(index, key) === atMs
  }

  /** The rows that follow one in its index, up to another. */
  *after({ index, position: after, table }: DueRow, last: DueRow): Generator<DueRow> {
    const rows = this.rowsOf(table)
    if (rows === undefined || !rows.isBuilt(index)) return
    for (const { indexKey, key } of rows.rows.contents.entries(spanOf({ index, after }))) {
      if (isAfter([indexKey, key], last.position)) return
      yield new DueRow(table, index, [indexKey, key])
    }
  }

  /** Goes on behind a row whose handler has died, or waits for a lock. Rows that take turns may come in any order. */
  skip(row: DueRow, nowMs: number): void {
    const { after, untilMs } = this.skipped ?? { untilMs: nowMs + skippedMs, after: {} }
    const name = skippedName(row.table, row.index)
    const last = this.skipped?.after[name]
    row.isSkipped = true
    if (last !== undefined && isAfter(last, row.position)) return
    this.skipped = { untilMs, after: { ...after, [name]: row.position } }
    this.knownFirst = undefined
  }

  private mostOverdueAt(timestamp: Timestamp): DueRow | undefined {
    const { due, dueDate } = this.first
    const byTimeMs = due?.atMs ?? Infinity
    const byDateMs = timeOf(dueDate?.atMs ?? Infinity, timestamp)
    if (Math.min(byTimeMs, byDateMs) > timestamp.nowMs) return undefined
    return byTimeMs <= byDateMs ? due : dueDate
  }

  private get first(): First {
    return this.knownFirst ??= this.findFirst()
  }

  private findFirst(): First {
    const first: First = {}
    for (const table of this.tables) {
      const rows = this.rowsOf(table)
      if (rows === undefined) continue
      for (const index of rows.definition.dueIndexes) {
        const head = firstIn(rows, index, this.skipped?.after[skippedName(table, index)])
        if (head === undefined) continue
        const row = new DueRow(table, index, head)
        if (row.atMs < (first[index]?.atMs ?? Infinity)) first[index] = row
      }
    }
    return first
  }
}
