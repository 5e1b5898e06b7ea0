/**
 * Finds the parts of a collection that differ from those of its previous version. In persistent collections, it skips
 * the nodes that both versions share.
 *
 * @module
 */
import { Chunk, HashMap, HashSet, Option, Schema, type SchemaAST } from "effect"
import { newEntries, newValues } from "../../internal/private/effect.ts"
import * as Log from "../Log.ts"
import { TableValue } from "../table/value.ts"
import { nameOf } from "./declarations.ts"

/** A value in a collection, or the key of one. */
export interface Part {
  /** The index or key that stands for it in a path. */
  readonly at: unknown
  readonly isKey: boolean
  readonly value: unknown
  /** The value at the same place in the other collection. */
  readonly before: unknown
}

/** A type of collection. */
export interface Kind {
  readonly is: (value: unknown) => boolean
  /** The parts of `now` that are not in `before`. */
  readonly news: (now: unknown, before: unknown) => Iterable<Part>
}

const kind = <C>(
  is: (value: unknown) => value is C,
  empty: C,
  news: (now: C, before: C) => Iterable<Part>,
): Kind => ({ is, news: (now, before) => is(now) ? news(now, is(before) ? before : empty) : [] })

function* ofEntries(
  entries: Iterable<readonly [unknown, unknown]>,
  find: (key: unknown) => Option.Option<unknown>,
): Iterable<Part> {
  for (const [key, value] of entries) {
    const found = find(key)
    const before = Option.getOrUndefined(found)
    if (Option.isNone(found)) yield { at: key, isKey: true, value: key, before }
    if (Option.isNone(found) || before !== value) yield { at: key, isKey: false, value, before }
  }
}

function* ofValues(values: Iterable<unknown>, has: (value: unknown) => boolean): Iterable<Part> {
  let at = 0
  for (const value of values) {
    if (!has(value)) yield { at, isKey: false, value, before: undefined }
    at++
  }
}

const isMap = (value: unknown): value is ReadonlyMap<unknown, unknown> => value instanceof Map
const isSet = (value: unknown): value is ReadonlySet<unknown> => value instanceof Set

const options = kind(
  Option.isOption,
  Option.none(),
  (now, before) =>
    Option.isNone(now) ? [] : [{ at: "value", isKey: false, value: now.value, before: Option.getOrUndefined(before) }],
)

const maps = kind(
  isMap,
  new Map(),
  (now, before) => ofEntries(now, (key) => before.has(key) ? Option.some(before.get(key)) : Option.none()),
)

const sets = kind(isSet, new Set(), (now, before) => ofValues(now, (value) => before.has(value)))

const hashMaps = kind(
  HashMap.isHashMap,
  HashMap.empty(),
  (now, before) => ofEntries(newEntries(now, before), (key) => HashMap.get(before, key)),
)

const hashSets = kind(
  HashSet.isHashSet,
  HashSet.empty(),
  (now, before) => ofValues(newValues(now, before), (value) => HashSet.has(before, value)),
)

const chunks = kind(Chunk.isChunk, Chunk.empty(), (now, before) => {
  const known = new Set(before)
  return ofValues(now, (value) => known.has(value))
})

const logs = kind(
  Log.isLog,
  Log.empty(),
  (now, before) =>
    (Log.diff(before, now)?.writes ?? []).map(({ index, value }) => ({
      at: index,
      isKey: false,
      value,
      before: Log.get(before, index),
    })),
)

const tables: Kind = {
  is: (value) => value instanceof TableValue,
  news: (now, before) => {
    const parts: Array<Part> = []
    if (!(now instanceof TableValue)) return parts
    now.visitDifferences(before instanceof TableValue ? before : undefined, (at, value, before) => {
      if (value !== undefined) parts.push({ at, isKey: false, value, before })
    })
    return parts
  },
}

export const kinds: ReadonlyArray<Kind> = [logs, tables, options, maps, sets, hashMaps, hashSets, chunks]

/** Collection types by the name that Effect gives to their Schema. */
const byName: ReadonlyMap<unknown, Kind> = new Map([
  ["effect/schema/Option", options],
  ["effect/schema/ReadonlyMap", maps],
  ["effect/schema/ReadonlySet", sets],
  ["effect/schema/HashMap", hashMaps],
  ["effect/schema/HashSet", hashSets],
  ["effect/schema/Chunk", chunks],
])

/** The type of collection that a Schema describes, if any. */
export const kindOf = (ast: SchemaAST.Declaration): Kind | undefined =>
  Log.entrySchema(Schema.make(ast)) === undefined ? byName.get(nameOf(ast)) : logs
