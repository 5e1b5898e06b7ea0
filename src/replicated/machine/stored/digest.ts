/**
 * The digest of a stored value. It needs no Schema, so nodes with different versions of a service compare their data too.
 *
 * @module
 */
import { isObject } from "../../../model/storable/containers.ts"
import { textOf } from "../../../model/table/Key.ts"
import { type Row, Rows } from "../../../model/table/Rows.ts"
import * as Differences from "../digest/differences.ts"
import { fieldOf, isFlat } from "./Stored.ts"

/** A row keeps its digest, since it has left the processor's cache by the time it is replaced. Tables within it may be large. */
export const digestOfRow = (row: Row | undefined, old: Row | undefined): number => {
  if (row === undefined) return 0
  const known = row.digest !== undefined || old?.data === undefined || isFlat(row.data) ? undefined : old
  return row.digest ??= digestOfRow(known, undefined) + difference(row.stored, known?.stored) + row.version -
      (known === undefined ? 0 : known.version) | 0
}

/** The digest of all rows. If that of an earlier version is known, the cost follows the change. */
export const digestOf = (rows: Rows, before?: unknown): number => {
  if (rows.digest !== undefined) return rows.digest
  const known = before instanceof Rows && before.digest !== undefined ? rows.ifNear(before) : undefined
  let sum = known === undefined ? 1 : digestOf(known)
  rows.visitDifferences(known, (key, row, old) => {
    sum = sum + Differences.ofRow(textOf(key), digestOfRow(row, old) - digestOfRow(old, undefined) | 0) | 0
  })
  rows.mark()
  return rows.digest = sum
}

const ofRows: Differences.Difference = (now, before) =>
  (before instanceof Rows ? -digestOf(before) : 0) + (now instanceof Rows ? digestOf(now, before) : 0) | 0

/** What a field adds. Most names are those of a struct, and the same in each row, so their hashes are cached. */
const ofField = (name: string, digest: number): number => {
  let factor = factors.get(name)
  if (factor === undefined) {
    if (factors.size === maxFactors) factors.clear()
    factors.set(name, factor = Differences.ofRow(name, 1))
  }
  return Math.imul(factor, digest)
}
const [factors, maxFactors] = [new Map<string, number>(), 1024]

/** Every replica does this for each row, so it spares the two lists of names that `ofObjects` makes. */
const ofFields: Differences.Difference = (now, before) => {
  const next = isObject(now) ? now : undefined
  const last = isObject(before) ? before : undefined
  let sum = Number(next !== undefined) - Number(last !== undefined)
  for (const name in next) {
    const known = last && fieldOf(last, name)
    if (next[name] !== known) sum = sum + ofField(name, difference(next[name], known)) | 0
  }
  for (const name in last) {
    if (next === undefined || !Object.hasOwn(next, name)) {
      sum = sum + ofField(name, difference(undefined, last[name])) | 0
    }
  }
  return sum
}

const ofLists = Differences.ofArrays(() => difference)

const ofAny = Differences.ofEither((value) =>
  Array.isArray(value)
    ? ofLists
    : !isObject(value)
    ? Differences.ofPrimitives
    : value instanceof Rows
    ? ofRows
    : ofFields
)

/** The digest of a stored value, minus that of an earlier one. */
export const difference: Differences.Difference = (now, before) =>
  typeof now === "object" || typeof before === "object" ? ofAny(now, before) : Differences.ofPrimitives(now, before)
