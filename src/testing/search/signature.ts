/**
 * Reduces the states of roles to a small signature: their modes and flags, and who is ahead of whom in each number,
 * such as a ballot or the end of a log. It knows no protocol.
 *
 * @module
 */
import { HashMap, Predicate } from "effect"
import * as Log from "../../model/Log.ts"
import { foldNumber, foldValue } from "./Digest.ts"

/** What a signature needs of one state. */
export interface Summary {
  /** A digest of its tags and flags, and of which fields are empty. */
  readonly shape: number
  /** The state's numbers, by a digest of their paths. */
  readonly numbers: ReadonlyMap<number, number>
}

/** Deep enough for the round of the ballot of a log's last entry. */
const maxDepth = 3

/** A larger number is a nonce, a checksum or a time, whose order means nothing. */
const maxNumber = 2 ** 20

export const summaryOf = (state: object): Summary => {
  const numbers = new Map<number, number>()
  let shape = 0
  const visit = (value: unknown, path: number, depth: number): void => {
    if (typeof value === "number") {
      if (Math.abs(value) < maxNumber) numbers.set(path, value)
    } else if (typeof value === "boolean" || value === null) shape ^= foldValue(path, value)
    else if (Array.isArray(value)) shape ^= depth === 1 ? foldValue(path, value.length > 0) : 0
    else if (Log.isLog(value)) {
      numbers.set(~path, Log.endIndex(value))
      visit(Log.last(value), path, depth)
    } else if (Predicate.isObject(value) && !Predicate.isIterable(value)) {
      // The fields of a mode are mostly counters, which change with every message.
      if (depth > 0 && "_tag" in value) shape ^= foldValue(path, value._tag)
      else if (depth < maxDepth) { for (const key in value) visit(value[key], foldValue(path, key), depth + 1) }
    }
  }
  visit(state, 0, 0)
  return { shape, numbers }
}

/** The entries of a log, an array or a map, with their keys. */
const entriesOf = (value: unknown): ReadonlyArray<readonly [unknown, unknown]> | undefined => {
  if (Log.isLog(value)) return Array.from(value, (entry, at) => [Log.firstIndex(value) + at, entry])
  if (Array.isArray(value) || value instanceof Map) return [...value.entries()]
  return HashMap.isHashMap(value) ? [...value] : undefined
}

/**
 * A summary of each record in a state that has only collections, by a digest of its field and key. Such a role runs one
 * agreement per record, so that is where its ballots are. A record's own strings count, since one may name its phase.
 */
export const recordsOf = (state: object): ReadonlyMap<number, Summary> => {
  const records = new Map<number, Summary>()
  for (const [field, value] of Object.entries(state)) {
    const entries = entriesOf(value)
    if (entries === undefined) return new Map()
    for (const [key, entry] of entries) {
      if (!Predicate.isObject(entry)) continue
      const { numbers, shape } = summaryOf(entry)
      if (numbers.size === 0) continue
      const words = Object.values(entry).filter(Predicate.isString)
      records.set(foldValue(0, [field, key]), { numbers, shape: foldValue(shape, words) })
    }
  }
  return records
}

/** The signature of one state as it stands to another. */
export const signatureOf = (one: Summary, other: Summary): number => {
  let order = 0
  for (const [path, own] of one.numbers) {
    const theirs = other.numbers.get(path)
    if (theirs !== undefined && theirs !== own) order ^= foldValue(path, own < theirs)
  }
  return foldNumber(foldNumber(foldNumber(0, one.shape), other.shape), order)
}
