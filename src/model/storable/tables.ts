/**
 * Checks and freezes the new rows of a table, and finds the tables in a state.
 *
 * @module
 */
import { compare } from "../table/Key.ts"
import { TableValue, type Visit } from "../table/value.ts"
import { isObject, isPlain, type Keep } from "./containers.ts"
import { isData } from "./freeze.ts"
import { NotStorable } from "./NotStorable.ts"

type Change = Parameters<Visit>

/**
 * Whether the keys, indexes and weight of a table still match its new rows. A handler that runs on a copy of the state
 * can change a row in place. The table would then differ from the one that a snapshot gives.
 */
const isInOrder = (now: TableValue, before: TableValue, changes: ReadonlyArray<Change>): boolean => {
  const { keyOf, weightOf } = now.definition
  const growth = (measure: (row: unknown) => number) =>
    changes.reduce((sum, [, row, last]) => sum + measure(row) - measure(last), 0)
  return changes.every(([key, row]) => row === undefined || compare(keyOf(row), key) === 0) &&
    growth(weightOf) === now.weight - before.weight &&
    now.indexes.every((index, at) =>
      changes.every((change) => index.follows(...change)) &&
      index.size - growth((row) => Number(index.keyOf(row) !== undefined)) === before.indexes[at]?.size
    )
}

const kept = new WeakSet<TableValue>()

/** Notes that all rows of a table have passed their check. */
export const noteKept = (table: TableValue): void => void kept.add(table)

/** Checks the rows that differ from those of the previous version. */
export const keepRows = (now: TableValue, before: unknown, keep: Keep): void => {
  const known = before instanceof TableValue && before.definition === now.definition ? before : undefined
  if (known === undefined && kept.has(now)) return
  const changes: Array<Change> = []
  now.visitDifferences(known, (key, row, last) => {
    if (known !== undefined) changes.push([key, row, last])
    try {
      if (row !== undefined) void keep(row, last)
    } catch (error) {
      throw error instanceof NotStorable ? error.within(key) : error
    }
  })
  if (known === undefined || isInOrder(now, known, changes)) return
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
