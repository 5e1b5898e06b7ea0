/**
 * Stored values, the form in which replicas hold states, and their digests. That form needs no Schema, so it outlasts
 * every version of a service.
 *
 * @module
 */
import type { Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { isObject } from "../../../model/storable/freeze.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { type Key, textOf } from "../../../model/table/Key.ts"
import { type Row, Rows, type Stored, type StoredFields } from "../../../model/table/Rows.ts"
import * as Differences from "./differences.ts"

/** The only field of an object that stands for a value whose transformation was left out; see `Codecs.ts`. */
export const untransformed = "~untransformed"

export const isList: (stored: Stored | undefined) => stored is ReadonlyArray<Stored> = Array.isArray

export const isFields = (stored: Stored | undefined): stored is StoredFields =>
  typeof stored === "object" && stored !== null && !isList(stored) && !(stored instanceof Rows)

/** Whether it is a collection of this kind. */
export const isRows = (stored: unknown, kind: string): stored is Rows =>
  stored instanceof Rows && stored.header.kind === kind

/** A field, unless it is inherited. */
export const fieldOf = <A>(fields: { readonly [name: string]: A }, name: string): A | undefined =>
  Object.hasOwn(fields, name) ? fields[name] : undefined

/** Sets a field. An assignment to `__proto__` would set the prototype. */
export const setField = <A>(fields: Record<string, A>, name: string, value: A): void => {
  if (name !== "__proto__") fields[name] = value
  else Object.defineProperty(fields, name, { value, configurable: true, enumerable: true, writable: true })
}

/** The fields that lead to a part of a stored state, given those that lead to it in the value. */
export const pathTo = (stored: unknown, names: ReadonlyArray<string>): ReadonlyArray<string> => {
  const [name, ...rest] = partAt(stored, [untransformed]) === undefined ? names : [untransformed, ...names]
  return name === undefined ? [] : [name, ...pathTo(partAt(stored, [name]), rest)]
}

/** Replaces the part to which these names lead. */
export const withPart = (stored: Stored | undefined, [name, ...rest]: ReadonlyArray<string>, part: Stored): Stored => {
  if (name === undefined) return part
  if (!isFields(stored)) violated(`a stored state has no object for the field "${name}"`)
  return { ...stored, [name]: withPart(stored[name], rest, part) }
}

/** Whether it has no `Rows`, and so is plain JSON. */
export const isFlat = (stored: Stored | undefined): stored is Stored & Schema.Json => {
  if (typeof stored !== "object" || stored === null) return true
  if (stored instanceof Rows) return false
  if (isList(stored)) return stored.every(isFlat)
  for (const name in stored) if (!isFlat(stored[name])) return false
  return true
}

/** How many rows the outermost collections in a value have. */
export const rowsWithin = (stored: Stored): number => {
  if (stored instanceof Rows) return stored.size
  if (typeof stored !== "object" || stored === null || isFlat(stored)) return 0
  return Object.values<Stored>(stored).reduce((sum: number, part) => sum + rowsWithin(part), 0)
}

/** The sum of a measure over all rows, by a sample. */
export const estimateSum = ({ contents, size }: Rows, measure: (row: Row, key: Key) => number): number => {
  let sum = 0
  let count = 0
  contents.sample(32, (key, row) => {
    if (row !== undefined) sum += measure(row, key)
    count++
  })
  return count === 0 ? 0 : size * sum / count
}

/** The JSON that the Schema of a value would give. O(n). */
export const toJson = (stored: Stored): Schema.Json => {
  if (typeof stored !== "object" || stored === null) return stored
  if (stored instanceof Rows) return Array.from(stored.entries(), ([, row]) => toJson(row.stored))
  if (isList(stored)) return stored.map(toJson)
  return Object.fromEntries(Object.entries(stored).map(([name, part]) => [name, toJson(part)]))
}

/** For each element of a list, its position in an earlier version; -1 if it is new. */
export const align = (now: ReadonlyArray<unknown>, before: ReadonlyArray<unknown>): ReadonlyArray<number> => {
  const longer = now.length - before.length
  let start = 0
  while (start < now.length && start < before.length && now[start] === before[start]) start++
  let end = now.length
  while (end > start && end - longer > start && now[end - 1] === before[end - 1 - longer]) end--
  const moved = new Map<unknown, number>()
  for (let at = end - longer - 1; at >= start; at--) moved.set(before[at], at)
  let last = -1
  return now.map((element, at) => {
    if (at < start || at >= end) return last = at < start ? at : at - longer
    // Among equal elements, prefer the one that continues a run.
    if (last + 1 < before.length && before[last + 1] === element) return ++last
    return last = at < before.length && before[at] === element ? at : moved.get(element) ?? -1
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// The digest of a stored value. It needs no Schema, so nodes with different versions of a service compare their data too.

/** A small change to such a row must not hash all of it again. A weight is usually a length. */
const isLong = ({ length, weight }: Row): boolean => Math.max(length, weight) >= 2 ** 16

/** A row keeps its digest, since it has left the processor's cache by the time it is replaced. Tables within it may be large. */
export const digestOfRow = (row: Row | undefined, old: Row | undefined): number => {
  if (row === undefined) return 0
  if (row.digest !== undefined) return row.digest
  const known = old?.data !== undefined && (isLong(old) || !isFlat(row.data)) ? old : undefined
  return row.digest = digestOfRow(known, undefined) + difference(row.stored, known?.stored) + row.version -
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
