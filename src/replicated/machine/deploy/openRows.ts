/**
 * Converts the uncommitted rows of a transaction when a migration begins. So a service need not wait for that transaction, whose
 * home may be down.
 *
 * @module
 */
import { Result } from "effect"
import { noKeys, Row } from "../../../model/table/Rows.ts"
import type { Compiled } from "../Procedure.ts"
import type { Written } from "../State.ts"
import type { StoredState } from "../StoredState.ts"
import { type Place, tableAt } from "../transactions/Layout.ts"
import { indexedOf, LockSet } from "../transactions/locks.ts"
import type { Grant } from "../transactions/OpenTransaction.ts"
import { UncommittedWrites } from "../transactions/UncommittedWrites.ts"
import type { Migration } from "./Migration.ts"

/** Only steps of rows can convert a part of the data, and only whole rows can pass them. */
export const mayConvert = (writes: UncommittedWrites, steps: ReadonlyArray<Migration>): boolean =>
  writes.rest === undefined && steps.every(({ table }) => table !== undefined)

/** A row after the latest so many migrations of its table. Throws if one of them fails. */
const converted = (state: StoredState, place: Place, { json, key, stored = json }: Written, steps: number) => {
  const { header } = tableAt(state.value, place).rows
  const codec = state.codecAt(place)
  const version = header.migrations.length - steps
  if (codec === undefined || stored === undefined || version < 0) throw new Error("its table is not stored yet")
  const row = Result.getOrThrow(codec.indexed(key, new Row(stored, noKeys, 0, version), header, state.reader))
  return { row, written: { key, row: row.value, json: place.row.encode(row.value), stored: row.stored } }
}

/**
 * The new forms of a transaction's rows, and the locks on their new keys in indexes. `state` is the one in which these steps
 * have begun. Throws if a row cannot be converted.
 */
export const conversionOf = (
  writes: UncommittedWrites,
  steps: ReadonlyArray<Migration>,
  state: StoredState,
  { layout, name: service }: Compiled,
): Grant => {
  const [renewed, lockSet] = [new UncommittedWrites(service), new LockSet()]
  for (const name of writes.places) {
    const place = layout().places.find((one) => one.name === name)
    if (place === undefined) throw new Error(`there is no table at ${name}`)
    const own = steps.filter(({ table }) => table === ["state", ...place.path].join("."))
    for (const old of own.length === 0 ? [] : writes.rowsAt(name).filter(({ json }) => json !== undefined)) {
      const { row, written } = converted(state, place, old, own.length)
      const indexed = indexedOf(place.definition, row, undefined)
      renewed.write(name, written)
      lockSet.add({ _tag: "Write", service, table: name, key: old.key, indexed })
    }
  }
  return { lockSet, uncommitted: [renewed] }
}
