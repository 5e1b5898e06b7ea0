/**
 * Holds all stored rows of a service against a program, and changes nothing. Each node does that after its start, and
 * `synod preflight` does it before a deploy.
 *
 * @module
 */
import { Result } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import { NotStorable } from "../../../model/storable/NotStorable.ts"
import { partAt } from "../../../model/storable/tables.ts"
import { weights } from "../../../model/table/Definition.ts"
import { collision } from "../../../model/table/DuplicateKey.ts"
import { isSame, type Key } from "../../../model/table/Key.ts"
import { type Row, Rows } from "../../../model/table/Rows.ts"
import type { Context } from "../codec/Codec.ts"
import type { TableCodec } from "../codec/TableCodec.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import type { StoredState } from "../StoredState.ts"

/** A row that must be converted counts as so many rows, since that runs the user's code. */
const costOfConverting = 8

/** How many faults of a kind are described for each table. */
const maxDescribed = 20

/** Faults of one kind: how many there are, and the first ones in words. */
export interface Faults {
  count: number
  readonly first: Array<string>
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
}

/** What a program meets in the data of a service. */
export interface Report {
  /** The migrations that have yet to begin. */
  readonly migrations: ReadonlyArray<string>
  /** Why it cannot serve at all, even after those. */
  readonly obstacle: string | undefined
  readonly tables: ReadonlyArray<TableReport>
}

const note = (faults: Faults, describe: () => string): void => {
  if (faults.count++ < maxDescribed) faults.first.push(describe())
}

/** A row as the program would index it. */
const indexed = (
  codec: TableCodec,
  key: Key,
  row: Row,
  rows: Rows,
  context: Context,
): Result.Result<Row, NotStorable> =>
  Result.flatMap(codec.decode(key, row, rows.header, context), ({ value }) =>
    Result.try({
      try: () => codec.definition.rowOf(value, rows.header),
      catch: (error) => new NotStorable(`makes a function of its table throw (${messageOf(error)})`, [key]),
    }))

function* inspectTable(codec: TableCodec, rows: Rows, context: Context): Work<TableReport> {
  const { header: { built }, indexes } = codec.definition
  const [refused, collisions]: [Faults, Faults] = [{ count: 0, first: [] }, { count: 0, first: [] }]
  const rebuilt = new Set(codec.incompleteIn(rows))
  const owners = new Map<string, Key>()
  for (const [key, row] of rows.tree.entries()) {
    yield row.version < rows.header.migrations.length ? costOfConverting * costOfRow : costOfRow
    const own = indexed(codec, key, row, rows, context)
    if (Result.isFailure(own)) {
      note(refused, () => codec.describe(own.failure))
      continue
    }
    if (own.success.weight !== row.weight) rebuilt.add(weights)
    for (const [at, { isUnique, name }] of indexes.entries()) {
      const indexKey = own.success.keyIn(name)
      if (!isSame(indexKey, row.keyIn(name))) rebuilt.add(name)
      if (!isUnique || indexKey === undefined) continue
      const text = JSON.stringify([at, indexKey])
      const owner = owners.get(text)
      if (owner === undefined) owners.set(text, key)
      else note(collisions, () => `in ${codec.name}, ${collision(name, indexKey, [owner, key])}`)
    }
  }
  const dropped = Object.keys(rows.header.built).filter((name) => !Object.hasOwn(built, name))
  return { table: codec.name, rows: rows.size, refused, collisions, rebuilt, dropped }
}

/** Inspects a state as it would be once its pending migrations have begun. */
export function* inspect(present: StoredState): Work<Report> {
  const state = present.migrated()
  const tables: Array<TableReport> = []
  for (const { codec, path } of state.tables) {
    const rows = partAt(state.stored, path)
    if (rows instanceof Rows) tables.push(yield* inspectTable(codec, rows, state.reader))
  }
  return { migrations: present.pending.map(({ name }) => name), obstacle: state.obstacle?.why, tables }
}
