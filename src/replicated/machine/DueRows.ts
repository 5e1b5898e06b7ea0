/**
 * Finds the rows of a service's tables that are due. Each table has them in an index, so nobody scans the state.
 *
 * @module
 */
import { Iterable, Option, Predicate, Schema } from "effect"
import { isObject } from "../../model/storable/containers.ts"
import { partAt, tablesIn } from "../../model/storable/tables.ts"
import { dueIndex } from "../../model/table/Definition.ts"
import type { Key } from "../../model/table/Key.ts"
import { Cursor } from "../../model/table/Range.ts"
import { TableValue } from "../../model/table/value.ts"
import type { Any, Body, Call, DueHandler, DueOutcome } from "./Service.ts"

/** A table of a state, and the handler of its due rows. */
export interface DueTable {
  /** Where the handler is in the service's definition, as in "onDue.timers". */
  readonly name: string
  /** The names that lead from the state to the table. */
  readonly path: ReadonlyArray<string>
  readonly handle: DueHandler<unknown, unknown, unknown>
}

const nameOf = (root: string, path: ReadonlyArray<string>): string => [root, ...path].join(".")

const hasDueRows = (part: unknown): part is TableValue => part instanceof TableValue && part.definition.hasDueRows

const handlersIn = (onDue: unknown, path: ReadonlyArray<string>): ReadonlyArray<DueTable> =>
  typeof onDue === "function"
    // The types of `ReplicatedService.make` ensure that it is a handler.
    ? [{ name: nameOf("onDue", path), path, handle: onDue as DueTable["handle"] }]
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
    throw refuse(`${name} has no rows to handle; make ${nameOf("state", path)} a table with the option "due"`)
  }
  // Deadlines may read the index themselves.
  for (const [path, table] of deadlines === undefined ? tablesIn(initial) : []) {
    const name = nameOf("onDue", path)
    if (!hasDueRows(table) || tables.some((handled) => handled.name === name)) continue
    throw refuse(`nothing handles the due rows of ${nameOf("state", path)}; add the handler ${name}`)
  }
  return tables
}

/** A row that is due at some time. */
export class DueRow {
  readonly table: DueTable
  readonly atMs: number
  readonly key: Key

  constructor(table: DueTable, [atMs, key]: Cursor) {
    this.table = table
    this.atMs = Number(atMs)
    this.key = key
  }

  /** Runs the handler. It gets the row from the state that it gets, which may be a copy. */
  handle(state: unknown, call: Call): Body<DueOutcome<unknown, unknown>> {
    const { handle, path } = this.table
    const rows = partAt(state, path)
    if (!hasDueRows(rows)) throw new Error(`${nameOf("state", path)} is no longer a table`)
    return handle(state, rows.get(this.key), call)
  }

  /** Whether a state has this row, due at the same time. */
  isIn(state: unknown): boolean {
    const rows = partAt(state, this.table.path)
    return hasDueRows(rows) && rows.index(dueIndex).keyOf(rows.get(this.key)) === this.atMs
  }
}

/** After a defect: the last row that failed in each table, by the name of its handler, and when to try them again. */
export interface Skipped {
  readonly untilMs: number
  readonly after: { readonly [name: string]: Cursor }
}
export const Skipped: Schema.Codec<Skipped, unknown> = Schema.Struct({
  untilMs: Schema.Natural,
  after: Schema.Record(Schema.String, Cursor),
})

/** How long rows are skipped after the first defect. Old entries depend on it, so only new rules can change it. */
const skippedMs = 10_000

/** The due rows of a running service. A row whose handler dies is skipped for a while, so that it holds up no others. */
export class DueRows {
  skipped: Skipped | undefined
  private first: DueRow | undefined
  private state: unknown
  private readonly tables: ReadonlyArray<DueTable>

  constructor(tables: ReadonlyArray<DueTable> = [], skipped?: Skipped) {
    this.tables = tables
    this.skipped = skipped
  }

  /** When the next row is due, or skipped rows are tried again. */
  get due(): number | undefined {
    const { first, skipped } = this
    return skipped === undefined ? first?.atMs : Math.min(skipped.untilMs, first?.atMs ?? Infinity)
  }

  /** Takes a new state. It costs O(log n) per table if one of them has changed. */
  follow(state: unknown): void {
    const last = this.state
    this.state = state
    for (const { path } of this.tables) if (partAt(state, path) !== partAt(last, path)) return this.find()
  }

  /** The row to handle at this time, if any. Skipped rows have their next turn only when no other row is due. */
  firstAt(nowMs: number): DueRow | undefined {
    if (this.first !== undefined && this.first.atMs <= nowMs) return this.first
    if (this.skipped === undefined || this.skipped.untilMs > nowMs) return undefined
    this.skipped = undefined
    this.find()
    return this.firstAt(nowMs)
  }

  /** Goes on behind a row whose handler has died. */
  skip({ atMs, key, table }: DueRow, nowMs: number): void {
    const { after, untilMs } = this.skipped ?? { untilMs: nowMs + skippedMs, after: {} }
    this.skipped = { untilMs, after: { ...after, [table.name]: [atMs, key] } }
    this.find()
  }

  private find(): void {
    this.first = undefined
    for (const table of this.tables) {
      const rows = partAt(this.state, table.path)
      if (!hasDueRows(rows)) continue
      const head = Iterable.head(rows.within({ index: dueIndex, after: this.skipped?.after[table.name] }))
      if (Option.isNone(head)) continue
      const row: DueRow = new DueRow(table, head.value[0])
      if (this.first === undefined || row.atMs < this.first.atMs) this.first = row
    }
  }
}
