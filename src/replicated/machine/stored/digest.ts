/**
 * The digest of a stored value. It needs no Schema, so nodes with different versions of a service compare their data too.
 *
 * @module
 */
import { isObject } from "../../../model/storable/containers.ts"
import { textOf } from "../../../model/table/Key.ts"
import { Rows } from "../../../model/table/Rows.ts"
import * as Differences from "../digest/differences.ts"

/** The digest of all rows. If that of an earlier version is known, the cost follows the change. */
export const digestOf = (rows: Rows, before?: unknown): number => {
  if (rows.digest !== undefined) return rows.digest
  const known = before instanceof Rows && before.digest !== undefined ? before : undefined
  let sum = known === undefined ? 1 : digestOf(known)
  rows.visitDifferences(known, (key, row, old) => {
    sum = sum + Differences.ofRow(textOf(key), difference(row?.stored, old?.stored)) | 0
  })
  return rows.digest = sum
}

const ofRows: Differences.Difference = (now, before) =>
  (before instanceof Rows ? -digestOf(before) : 0) + (now instanceof Rows ? digestOf(now, before) : 0) | 0

/** The digest of a stored value, minus that of an earlier one. */
export const difference: Differences.Difference = Differences.ofEither((value) =>
  Array.isArray(value)
    ? ofLists
    : !isObject(value)
    ? Differences.ofPrimitives
    : value instanceof Rows
    ? ofRows
    : ofFields
)
const ofLists = Differences.ofArrays(() => difference)
const ofFields = Differences.ofObjects(new Map(), difference)
