/**
 * Checks all stored rows of a service against a program, and changes nothing. Each node does that after its start, and
 * `synod preflight` does it before a deploy.
 *
 * @module
 */
import { Result } from "effect"
import { counted } from "../../../internal/counted.ts"
import type { Range } from "../../../model/Partition.ts"
import { NotStorable } from "../../../model/storable/freeze.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { collision, isNote } from "../../../model/table/Definition.ts"
import type { Key } from "../../../model/table/Key.ts"
import { type Row, Rows } from "../../../model/table/Rows.ts"
import type { Context } from "../codec/Codec.ts"
import { TableCodec } from "../codec/TableCodec.ts"
import { duplicatesOf, OnStore, rowsOf } from "../rows/OnStore.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import { diff } from "../stored/Patch.ts"
import type { StoredState } from "../stored/StoredState.ts"
import { bytesOfRow, Meter } from "./room.ts"
import { digestOf } from "../sessions/IdempotencyCache.ts"

/** A row that must be converted counts as so many rows, since that runs the user's code. */
const costOfConverting = 8

/** How many faults of a kind are described for each table. */
const maxDescribed = 20

/** Faults of one kind: how many there are, and the first ones in words. */
export interface Faults {
  count: number
  readonly first: Array<string>
  /** How many of them those words leave out. */
  omitted: number
}

/** What a program meets in a table. */
export interface TableReport {
  /** As in "state.users". */
  readonly table: string
  readonly rows: number
  /** The rows that its Schema, a migration or a key function refuses. */
  readonly refused: Faults
  /** The rows that share their key in a unique index with an earlier row. */
  readonly collisions: Faults
  /** The indexes that are new or have other keys, and `weights` if those differ. */
  readonly rebuilt: ReadonlySet<string>
  /** The stored indexes that it does not have. */
  readonly dropped: ReadonlyArray<string>
  /** The size on a disk of the rows that will be rewritten, now and afterwards. */
  readonly rewritten: { before: number; after: number }
  /** Whether a unique index must be built before its collisions show. */
  readonly isPartial?: boolean
}

/** What a program meets in the data of a service. */
export interface Report {
  /** The migrations that have yet to begin. */
  readonly migrations: ReadonlyArray<string>
  /** Why it cannot serve at all, even after those. */
  readonly obstacle: string | undefined
  readonly hasOtherKeys: boolean
  readonly tables: ReadonlyArray<TableReport>
  /** The stored tables with rows that its Schema does not name, in words. */
  readonly unnamed: ReadonlyArray<string>
}

const note = (faults: Faults, describe: () => string): void => {
  if (faults.count++ < maxDescribed) faults.first.push(describe())
  else faults.omitted++
}

/** Collects refused rows. Those with the same fault share one description, so that they hide no other fault. */
class Refusals {
  count = 0
  private readonly groups = new Map<string, { readonly error: NotStorable; readonly keys: Array<Key>; more: number }>()
  private omitted = 0

  add(key: Key, error: NotStorable): void {
    const fault = JSON.stringify([error.problem, error.path.slice(1).map(String)])
    const group = this.groups.get(fault)
    this.count++
    if (group !== undefined) {
      if (++group.more < maxDescribed) group.keys.push(key)
    } else if (this.groups.size < maxDescribed) this.groups.set(fault, { error, keys: [], more: 0 })
    else this.omitted++
  }

  describe(codec: TableCodec): Faults {
    const first = Array.from(this.groups.values(), ({ error, keys, more }) => {
      const named = [...keys.map((key) => JSON.stringify(key)), ...more > keys.length ? ["…"] : []].join(", ")
      return codec.describe(error) + (more === 0 ? "" : `, like ${counted(more, "other row")}: ${named}`)
    })
    return { count: this.count, first, omitted: this.omitted }
  }
}

type InnerTable = readonly [TableCodec, Rows]

/** Collects the tables within what a context loads. */
class InnerTables {
  private readonly context: Context
  private found: Array<InnerTable> = []

  constructor(outer: Context) {
    this.context = {
      ...outer,
      onInnerTable: (codec, rows) => codec instanceof TableCodec && this.found.push([codec, rows]),
    }
  }

  during<A>(load: (context: Context) => A): readonly [A, ReadonlyArray<InnerTable>] {
    this.found = []
    return [load(this.context), this.found]
  }
}

/** The reports on those tables that have any fault. */
function* inspectInner(tables: ReadonlyArray<InnerTable>, context: Context): Work<ReadonlyArray<TableReport>> {
  const reports: Array<TableReport> = []
  for (const [codec, rows] of tables) {
    const report = yield* inspectRows(codec, rows, context, () => true)
    if (report.refused.count + report.collisions.count > 0) reports.push({ ...report, rebuilt: new Set(), dropped: [] })
  }
  return reports
}

/** Long keys would take as much memory as the table itself. */
const shortened = (text: string): string => text.length <= 128 ? text : digestOf(text)

/** Looks for collisions only in the indexes that pass a test. It keeps all keys of those in memory. */
function* inspectRows(
  codec: TableCodec,
  rows: Rows,
  context: Context,
  isWanted: (index: string) => boolean,
): Work<TableReport> {
  const { header: { built }, indexes } = codec.definition
  const [refusals, inner, limits] = [new Refusals(), new InnerTables(context), codec.limitsIn(context)]
  const collisions: Faults = { count: 0, first: [], omitted: 0 }
  const rebuilt = new Set(codec.incompleteIn(rows))
  const owners = new Map<string, Key>()
  const rewritten = { before: 0, after: 0 }
  const read = (key: Key, row: Row) => {
    const [own, tables] = inner.during((listening) => codec.indexed(key, row, rows.header, listening))
    return { own, tables, position: Result.getOrElse(own, () => codec.renewed(key, row, rows.header, context)) }
  }
  for (const [key, row, result] of limits.map(rowsOf(rows), read)) {
    // Each further endless row would stall the node, and show nothing new.
    if (limits.hasOverruns && refusals.count >= maxDescribed) break
    yield 4 * row.length + (row.version < rows.header.migrations.length ? costOfConverting * costOfRow : costOfRow)
    const { own, position, tables } = result()
    const [within] = yield* inspectInner(tables, context)
    for (const name of codec.placement.differences(row, position)) rebuilt.add(name)
    if (Result.isFailure(own)) {
      refusals.add(key, own.failure)
      continue
    }
    const fault = within && (within.refused.first[0] ?? within.collisions.first[0])
    if (fault !== undefined) refusals.add(key, new NotStorable(`has a fault: ${fault}`, [key]))
    if (own.success.version !== row.version || diff(own.success.keys, row.keys) !== undefined) {
      rewritten.before += bytesOfRow(key, row)
      rewritten.after += bytesOfRow(key, own.success)
    }
    for (const [at, { isUnique, name }] of indexes.entries()) {
      const indexKey = own.success.keyIn(name)
      if (!isUnique || indexKey === undefined || !isWanted(name)) continue
      const text = shortened(JSON.stringify([at, indexKey]))
      const owner = owners.get(text)
      if (owner === undefined) owners.set(text, key)
      else note(collisions, () => `in ${codec.name}, ${collision(name, indexKey, [owner, key])}`)
    }
  }
  const dropped = Object.keys(rows.header.built).filter((name) => !isNote(name) && !Object.hasOwn(built, name))
  return {
    table: codec.name,
    rows: rows.size,
    refused: refusals.describe(codec),
    collisions,
    rebuilt,
    dropped,
    rewritten,
  }
}

/** A table in a store may have more keys than fit into memory. Its stored indexes show their collisions, once they are built. */
function* inspectTable(codec: TableCodec, rows: Rows, context: Context, isAhead: boolean): Work<TableReport> {
  const { contents } = rows
  if (!(contents instanceof OnStore)) return yield* inspectRows(codec, rows, context, () => true)
  const first = yield* inspectRows(codec, rows, context, () => false)
  const unique = codec.definition.indexes.filter(({ isUnique }) => isUnique).map(({ name }) => name)
  const isRebuilt = (index: string) => first.rebuilt.has(index)
  const report = isAhead && unique.some(isRebuilt) ? yield* inspectRows(codec, rows, context, isRebuilt) : first
  for (const index of unique.filter((index) => !isRebuilt(index))) {
    for (const page of duplicatesOf(contents, index)) {
      for (const [a, b] of page) {
        note(report.collisions, () => `in ${codec.name}, ${collision(index, a.indexKey, [a.key, b.key])}`)
      }
      yield 512 * costOfRow
    }
  }
  return { ...report, isPartial: !isAhead && unique.some(isRebuilt) }
}

const unnamedIn = ({ hiddenTables }: StoredState): ReadonlyArray<string> =>
  hiddenTables.map(({ name, size }) =>
    `the table ${name} is not in the Schema. It keeps its ${counted(size, "row")}, which a version with the table ` +
    "would see again. Use Migration.state to rename it, or to drop it with its rows"
  )

/**
 * Inspects a state as it would be once its pending migrations have begun. Ahead of a deploy, it cannot wait for new indexes.
 * Otherwise it leaves a step that is too much for the meter to the leader.
 */
export function* inspect(present: StoredState, isAhead = false, meter: Meter = new Meter(), own?: Range): Work<Report> {
  const state = present.migrated(meter, own)
  // That has converted a row, which may have taken long.
  if (state !== present) yield 0
  const tables: Array<TableReport> = []
  for (const { codec, path } of state.tables) {
    const rows = partAt(state.stored, path)
    if (rows instanceof Rows) tables.push(yield* inspectTable(codec, rows, state.reader, isAhead))
  }
  if (isAhead) {
    // A node would load all that is outside its tables a second time, in one step.
    const [, inner] = new InnerTables(state.reader).during((listening) => state.loadFor(listening))
    tables.push(...yield* inspectInner(inner, state.reader))
  }
  const obstacle = meter.hasStopped && !isAhead ? undefined : state.obstacle?.why
  const { hasOtherKeys } = state
  return {
    migrations: present.pending.map(({ name }) => name),
    obstacle,
    hasOtherKeys,
    tables,
    unnamed: unnamedIn(state),
  }
}
