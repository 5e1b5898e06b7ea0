/**
 * Brings the stored rows of a service up to date with the leader's program, a slice at a time: it migrates them, and gives them
 * the index keys and weights of this version. Each row records how far it has come, so the next leader skips what is done.
 *
 * @module
 */
import * as JsonLength from "../../../model/JsonLength.ts"
import { partAt } from "../../../model/storable/tables.ts"
import type { Key } from "../../../model/table/Key.ts"
import { spanOf } from "../../../model/table/Range.ts"
import type { Rows } from "../../../model/table/Rows.ts"
import type { Context } from "../codec/Codec.ts"
import { type TableCodec, without } from "../codec/TableCodec.ts"
import { isFlat, withPart } from "../stored/Stored.ts"
import type { StoredState } from "../StoredState.ts"

/** A slice ends after so many rows, or so many that need a migration, or with the row that brings it to this length. */
const [rowsPerSlice, convertedPerSlice, lengthPerSlice] = [512, 128, 524_288]

/** How far the sweep of a table has come. */
interface Cursor {
  readonly last: Key | undefined
  readonly done: number
}

const isBehind = (rows: Rows, codec: TableCodec): boolean =>
  rows.outdated > 0 || codec.incompleteIn(rows).length > 0 ||
  rows.contents.indexNames.some((name) => !Object.hasOwn(codec.definition.header.built, name))

/** The sweep of one service by one leader. It visits each table once, since some rows may be beyond it. */
export class Sweep {
  private readonly cursors = new Map<TableCodec, Cursor>()
  private readonly finished = new Set<TableCodec>()

  /** Whether there is more to do. */
  concerns(state: StoredState): boolean {
    return this.nextTable(state) !== undefined
  }

  /** How many rows of a table it has visited. */
  progressOf(table: TableCodec): number {
    return this.cursors.get(table)?.done ?? 0
  }

  /** Has a table rebuilt in whose indexes somebody has found other keys than this program gives. */
  distrust(state: StoredState, table: string, indexes: ReadonlySet<string>): StoredState {
    const found = state.tables.find(({ codec }) => codec.name === table)
    if (found === undefined || this.cursors.has(found.codec)) return state
    return withTable(state, found.path, without(found.rows, indexes))
  }

  /** The state after one more slice. */
  advance(state: StoredState): StoredState {
    const table = this.nextTable(state)
    if (table === undefined) return state
    return withTable(state, table.path, this.slice(table.rows, table.codec, state.reader))
  }

  private nextTable({ stored, tables }: StoredState): StoredState["tables"][number] | undefined {
    return tables.find(({ codec, path, rows }) =>
      !this.finished.has(codec) && (rows !== partAt(stored, path) || isBehind(rows, codec))
    )
  }

  private slice(rows: Rows, codec: TableCodec, context: Context): Rows {
    const { done, last } = this.cursors.get(codec) ?? { last: undefined, done: 0 }
    const draft = rows.draft()
    let [count, converted, length, latest] = [0, 0, 0, last]
    for (const [key, row] of rows.contents.rows(spanOf({ after: last === undefined ? undefined : [last, last] }))) {
      if (count === rowsPerSlice || converted === convertedPerSlice || length >= lengthPerSlice) {
        this.cursors.set(codec, { last: latest, done: done + count })
        return draft
      }
      const renewed = codec.renewed(key, row, rows.header, context)
      if (renewed !== row) draft.put(key, renewed, row)
      latest = key
      count++
      if (row.version < rows.header.migrations.length) converted++
      if (isFlat(renewed.data)) length += JsonLength.of(renewed.data)
    }
    this.cursors.set(codec, { last: undefined, done: done + count })
    this.finished.add(codec)
    return codec.completed(draft)
  }
}

const withTable = (state: StoredState, path: ReadonlyArray<string>, rows: Rows): StoredState =>
  state.withData({ stored: withPart(state.stored, path, rows), migrations: state.migrations })
