/**
 * Checks and freezes the new rows of a table, and finds the tables in a state.
 *
 * @module
 */
import { compare } from "../table/Key.ts"
import { TableValue } from "../table/value.ts"
import { isObject, isPlain, type Keep } from "./containers.ts"
import { isData } from "./freeze.ts"
import { NotStorable } from "./NotStorable.ts"

const kept = new WeakSet<TableValue>()

/** Notes that all rows of a table have passed their check. */
export const noteKept = (table: TableValue): void => void kept.add(table)

/**
 * Checks the new rows that differ from those of the previous version. Rows from a replica's store are checked when they are
 * read. A handler that runs on a copy of the state can change a row in place, and then its keys may no longer match.
 */
export const keepRows = (now: TableValue, before: unknown, keep: Keep): void => {
  const { definition, rows } = now
  const known = before instanceof TableValue && before.definition === definition ? before : undefined
  if (rows.isStored || (known === undefined && kept.has(now))) return
  let isInOrder = known === undefined || !now.wasChangedInPlace
  rows.visitDifferences(rows.ifNear(known?.rows), (key, row, last) => {
    if (row === undefined || row.data !== undefined || row.value === last?.value) return
    try {
      keep(row.value, last?.value)
    } catch (error) {
      throw error instanceof NotStorable ? error.within(key) : error
    }
    isInOrder &&= known === undefined ||
      (compare(definition.keyOf(row.value), key) === 0 && definition.mismatchesOf(row, row.value).length === 0)
  })
  if (isInOrder) return
  throw new NotStorable("has a row that was changed in place, which its indexes cannot follow; set a new row instead")
}

/** The tables in a value and in the structs and classes within it, each with the names that lead to it. */
export function* tablesIn(
  value: unknown,
  path: ReadonlyArray<string> = [],
  seen: Set<object> = new Set(),
): Generator<readonly [path: ReadonlyArray<string>, table: TableValue]> {
  if (value instanceof TableValue) yield [path, value]
  else if (isObject(value) && (isPlain(value) || isData(value)) && !seen.has(value)) {
    // An instance of a class may refer to itself in properties that are not stored.
    seen.add(value)
    for (const [name, part] of Object.entries(value)) if (isObject(part)) yield* tablesIn(part, [...path, name], seen)
  }
}

/** The part of a state to which these names lead, or `undefined`. */
export const partAt = (state: unknown, path: ReadonlyArray<string>): unknown => {
  let part = state
  for (const name of path) part = isObject(part) ? part[name] : undefined
  return part
}
