/**
 * Runs this version's code on the rows of a transaction that another version may have begun. That happens outside any handler, so
 * each row has the time limits of a stored one.
 *
 * @module
 */
import { Result } from "effect"
import type { Key } from "../../../model/table/Key.ts"
import { noKeys, Row } from "../../../model/table/Rows.ts"
import type { Compiled } from "../service/Procedure.ts"
import type { Written } from "../stored/State.ts"
import type { StoredState } from "../stored/StoredState.ts"
import { type Place, tableAt } from "../transactions/Layout.ts"
import { indexedOf, type WriteLock } from "../transactions/locks.ts"
import type { UncommittedWrites } from "../transactions/UncommittedWrites.ts"

/** A service as one version sees it. */
export interface Version {
  readonly service: Compiled
  readonly state: StoredState
}

/** What a transaction has written to each table that this version has. */
export const tablesIn = (
  writes: UncommittedWrites,
  { service }: Pick<Version, "service">,
): ReadonlyArray<readonly [Place, ReadonlyArray<Written>]> => {
  const names = new Set(writes.places)
  const places = service.layout().places.filter(({ name }) => names.has(name))
  return places.map((place) => [place, writes.rowsAt(place.name)])
}

/** The rows that are set, in the form of stored ones that have yet to pass the last `steps` migrations of their table. */
const asStored = (place: Place, written: ReadonlyArray<Written>, { state }: Version, steps: number) => {
  const version = tableAt(state.value, place).rows.header.migrations.length - steps
  if (version < 0) throw new Error("its table is not stored yet")
  return written.flatMap(({ json, key, stored = json }) =>
    stored === undefined ? [] : [[key, new Row(stored, noKeys, 0, version)] as const]
  )
}

/** Gives each row after its migrations, with its keys in indexes, or else its fault. */
function* indexed(place: Place, rows: ReadonlyArray<readonly [Key, Row]>, { state }: Version) {
  const [codec, { header }] = [state.codecAt(place), tableAt(state.value, place).rows]
  if (codec === undefined) throw new Error("its table has no place of its own")
  const index = (key: Key, row: Row) => codec.indexed(key, row, header, state.reader)
  for (const [key, , result] of codec.limitsIn(state.reader).map(rows, index)) yield [key, result()] as const
}

/** Gives the rows that are set, after the last `steps` migrations of their table. Throws at one that fails or overruns. */
export function* converted(
  place: Place,
  written: ReadonlyArray<Written>,
  version: Version,
  steps: number,
): Generator<Written> {
  for (const [key, result] of indexed(place, asStored(place, written, version, steps), version)) {
    const { stored, value } = Result.getOrThrow(result)
    yield { key, row: value, json: place.row.encode(value), stored }
  }
}

/** Gives a lock for the old and the new form of each row, with its keys in this version's indexes. */
export function* locksOn(place: Place, written: ReadonlyArray<Written>, version: Version): Generator<WriteLock> {
  const { rows } = tableAt(version.state.value, place)
  const before = written.flatMap(({ key }) => {
    const row = rows.get(key)
    return row === undefined ? [] : [[key, row] as const]
  })
  for (const [key, result] of indexed(place, [...before, ...asStored(place, written, version, 0)], version)) {
    // No reader finds a refused row by an index.
    const keys = indexedOf(place.definition, Result.getOrUndefined(result), undefined)
    yield { _tag: "Write", service: version.service.name, table: place.name, key, indexed: keys }
  }
}
