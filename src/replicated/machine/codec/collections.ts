/**
 * The codecs of HashMap, HashSet and Log. They are stored as `Rows`, so a change to one entry costs O(log n).
 *
 * @module
 */
import { Equal, HashMap, HashSet, Option, Predicate } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import * as Log from "../../../model/Log.ts"
import { newEntries, newValues } from "../../../internal/private/effect.ts"
import type { Key } from "../../../model/table/Key.ts"
import { noKeys, Row, Rows, type Stored } from "../../../model/table/Rows.ts"
import { isFields, isList, isRows, toJson } from "../stored/Stored.ts"
import {
  type Codec,
  type Context,
  expect,
  loadAt,
  mustRecheck,
  type Pair,
  pairOf,
  storeAt,
  type Whole,
} from "./Codec.ts"

const emptyOf = (kind: string): Rows => Rows.of({ kind, built: {}, migrations: [] })

const put = (draft: Rows, key: Key, data: Stored | undefined): void => {
  const old = draft.get(key)
  if (data !== old?.data) draft.put(key, data === undefined ? undefined : new Row(data, noKeys, 0, 0), old)
}

/** Equal keys have one text, whatever the order of their fields. */
const textOf = (key: Stored): Key =>
  typeof key !== "object"
    ? key
    : [JSON.stringify(toJson(key), (_, part: unknown) =>
      Predicate.isObject(part)
        ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => a < b ? -1 : 1))
        : part)]

/** What HashMap and HashSet have in common. An entry of a set is its own key. */
interface Hashed<C> {
  readonly kind: string
  readonly is: (value: unknown) => value is C
  readonly empty: C
  readonly size: (collection: C) => number
  readonly news: (now: C, before: C) => Iterable<unknown>
  readonly keyOf: (entry: unknown) => unknown
  readonly storedKeyOf: (entry: Stored) => Stored | undefined
  readonly find: (collection: C, key: unknown) => Option.Option<unknown>
  readonly add: (collection: C, entry: unknown) => C
  readonly remove: (collection: C, key: unknown) => C
}

const isEntry = (value: unknown): value is readonly [unknown, unknown] => Array.isArray(value)

export const keyOfEntry = (entry: unknown): unknown => expect(entry, isEntry)[0]

export const hashMaps: Hashed<HashMap.HashMap<unknown, unknown>> = {
  kind: "HashMap",
  is: HashMap.isHashMap,
  empty: HashMap.empty(),
  size: HashMap.size,
  news: newEntries,
  keyOf: keyOfEntry,
  storedKeyOf: (entry) => isList(entry) ? entry[0] : undefined,
  find: (map, key) => Option.map(HashMap.get(map, key), (value) => [key, value]),
  add: (map, entry) => HashMap.set(map, ...expect(entry, isEntry)),
  remove: HashMap.remove,
}

export const hashSets: Hashed<HashSet.HashSet<unknown>> = {
  kind: "HashSet",
  is: HashSet.isHashSet,
  empty: HashSet.empty(),
  size: HashSet.size,
  news: newValues,
  keyOf: (value) => value,
  storedKeyOf: (value) => value,
  find: (set, value) => HashSet.has(set, value) ? Option.some(value) : Option.none(),
  add: HashSet.add,
  remove: HashSet.remove,
}

/** The codec of a HashMap or a HashSet. */
export class HashedCodec<C> implements Codec {
  readonly isMutable: boolean
  private readonly type: Hashed<C>
  private readonly key: Codec
  private readonly entry: Codec
  private readonly whole: Whole

  constructor(type: Hashed<C>, key: Codec, entry: Codec, whole: Whole) {
    this.isMutable = whole.isMutable
    this.type = type
    this.key = key
    this.entry = entry
    this.whole = whole
  }

  store(value: unknown, last: Pair | undefined, context: Context): Stored {
    const { empty, find, is, keyOf, news, size } = this.type
    const [now, [before, rows]] = [expect(value, is), this.versionOf(last)]
    const draft = rows.draft()
    const changes = Array.from(
      news(now, mustRecheck(this, context) ? empty : before),
      (entry) => ({ entry, old: find(before, keyOf(entry)) }),
    )
    const hasLostAny = size(now) !== size(before) + changes.filter(({ old }) => Option.isNone(old)).length
    for (const entry of hasLostAny ? news(before, now) : []) {
      if (Option.isNone(find(now, keyOf(entry)))) put(draft, this.placeOf(keyOf(entry), rows, context), undefined)
    }
    for (const { entry, old } of changes) {
      const key = keyOf(entry)
      const place = Option.isSome(old) ? this.placeOf(key, rows, context) : this.newPlaceOf(key, context)
      const known = Option.isSome(old) ? pairOf(old.value, rows.get(place)?.data) : undefined
      put(draft, place, storeAt(key, this.entry, entry, known, context))
    }
    return draft
  }

  load(stored: Stored, last: Pair | undefined, context: Context): unknown {
    const { add, find, kind, remove } = this.type
    if (!isRows(stored, kind)) return this.whole.load(stored, last, context)
    const [before, rows] = this.versionOf(last)
    let collection = before
    stored.visitDifferences(rows, (_, row, old) => {
      if (row === undefined && old !== undefined) collection = remove(collection, this.keyIn(old, context))
    })
    stored.visitDifferences(mustRecheck(this, context) ? undefined : rows, (place, row) => {
      if (row === undefined) return
      const old = rows.get(place)
      const known = old && pairOf(Option.getOrUndefined(find(before, this.keyIn(old, context))), old.data)
      collection = add(collection, loadAt(place, this.entry, row.stored, known, context))
    })
    return collection
  }

  private versionOf(last: Pair | undefined): readonly [C, Rows] {
    const { empty, is, kind } = this.type
    return isRows(last?.stored, kind) && is(last.value) ? [last.value, last.stored] : [empty, emptyOf(kind)]
  }

  private keyIn({ stored }: Row, context: Context): unknown {
    const key = this.type.storedKeyOf(stored)
    invariant(key !== undefined, "a stored entry has no key")
    return this.key.load(key, undefined, context)
  }

  private newPlaceOf(key: unknown, context: Context): Key {
    return textOf(this.key.store(key, undefined, context))
  }

  /** Where a key is stored. If another version of its Schema has encoded it differently, that takes a search. */
  private placeOf(key: unknown, rows: Rows, context: Context): Key {
    const usual = this.newPlaceOf(key, context)
    if (rows.get(usual) !== undefined) return usual
    for (const [place, row] of rows.entries()) if (Equal.equals(this.keyIn(row, context), key)) return place
    throw new Error("a key of a collection is not among its stored rows")
  }
}

const entriesIn = (stored: Stored | undefined): Rows | undefined =>
  isFields(stored) && isRows(stored.entries, "Log") ? stored.entries : undefined

const logOf = (last: Pair | undefined): readonly [Log.Log<unknown>, Rows] => {
  const rows = entriesIn(last?.stored)
  return rows !== undefined && Log.isLog(last?.value) ? [last.value, rows] : [Log.empty(), emptyOf("Log")]
}

/** The codec of a Log. Its entries are rows under their indexes. */
export const log = (entry: Codec, whole: Whole): Codec => ({
  isMutable: whole.isMutable,
  store: (value, last, context) => {
    const [now, [before, rows]] = [expect(value, Log.isLog), logOf(last)]
    const draft = rows.draft()
    for (let at = before.firstIndex; at < Math.min(now.firstIndex, before.endIndex); at++) put(draft, at, undefined)
    for (let at = Math.max(now.endIndex, before.firstIndex); at < before.endIndex; at++) put(draft, at, undefined)
    Log.diff(mustRecheck(entry, context) ? Log.empty() : before, now)?.writes.forEach(({ index, value }) => {
      put(draft, index, storeAt(index, entry, value, pairOf(Log.get(before, index), rows.get(index)?.data), context))
    })
    return { firstIndex: now.firstIndex, entries: draft }
  },
  load: (stored, last, context) => {
    const entries = entriesIn(stored)
    if (entries === undefined || !isFields(stored)) return whole.load(stored, last, context)
    const [first, [before, rows]] = [Number(stored.firstIndex), logOf(last)]
    const overlaps = first >= before.firstIndex && first < before.endIndex && !mustRecheck(entry, context)
    let now = overlaps
      ? Log.truncateFrom(Log.dropBefore(before, first), Math.min(first + entries.size, before.endIndex))
      : Log.empty<unknown>(first)
    entries.visitDifferences(overlaps ? rows : undefined, (key, row) => {
      if (row === undefined) return
      const at = Number(key)
      const value = loadAt(at, entry, row.stored, pairOf(Log.get(before, at), rows.get(at)?.data), context)
      now = at < now.endIndex ? Log.set(now, at, value) : Log.append(now, value)
    })
    return now
  },
})
