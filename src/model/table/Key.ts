/**
 * The keys of rows and of indexes, and their order.
 *
 * @module
 */
import { Formatter, Schema } from "effect"

/** A part of a key. Strings sort by their UTF-16 code units, and `false` comes before `true`. A number must be finite. */
export type Part = string | number | boolean

const Part = Schema.Union([Schema.String, Schema.Finite, Schema.Boolean])

/** One part, or several. Keys of several parts sort by their first part, then by their second, and so on. */
export const Key = Schema.Union([Part, Schema.NonEmptyArray(Part)])
export type Key = typeof Key.Type

const isPart = (value: unknown): value is Part =>
  typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)

/** Returns a key. Throws if it is none: a single NaN would break the order of a whole table. */
export const checked = (key: Key, what: string): Key => {
  if (isPart(key) || (Array.isArray(key) && key.length > 0 && key.every(isPart))) return key
  throw new TypeError(
    `${what} is ${Formatter.format(key)}; use a string, a finite number, a boolean, or a tuple of those`,
  )
}

/** Parts of different types sort by the names of their types. */
const compareParts = (a: Part, b: Part): number =>
  a === b ? 0 : (typeof a === typeof b ? a < b : typeof a < typeof b) ? -1 : 1

/** Compares a key with a bound, which may leave out the last parts. Those do not count. */
export const compareLeading = (key: Key, bound: Key): number => {
  if (typeof key !== "object") return typeof bound === "object" ? -1 : compareParts(key, bound)
  if (typeof bound !== "object") return 1
  for (let at = 0; at < bound.length; at++) {
    const part = key[at]
    const other = bound[at]
    const order = part === undefined || other === undefined ? -1 : compareParts(part, other)
    if (order !== 0) return order
  }
  return 0
}

/** The order of keys. */
export const compare = (a: Key, b: Key): number => {
  // Most keys are strings, and a put compares dozens.
  if (typeof a === "string" && typeof b === "string") return a < b ? -1 : a === b ? 0 : 1
  return compareLeading(a, b) || (typeof a === "object" && typeof b === "object" ? a.length - b.length : 0)
}

/** Whether two keys are equal, or both are missing. */
export const isSame = (a: Key | undefined, b: Key | undefined): boolean =>
  a === undefined || b === undefined ? a === b : compare(a, b) === 0

/** Whether a string starts with a string, or a key of several parts with these parts. */
export const startsWith = (key: Key, prefix: Key): boolean =>
  typeof key === "string" && typeof prefix === "string" ? key.startsWith(prefix) : compareLeading(key, prefix) === 0

/** A key as text. */
export const textOf = (key: Key): string => typeof key === "string" ? key : JSON.stringify(key)
