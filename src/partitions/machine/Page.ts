/**
 * A slice of a split's work: rows to set or to remove, as the patches of a write set. So rows move as they are stored, with
 * their index keys and unknown fields, and the log that takes them holds only ordinary write sets.
 *
 * @module
 */
import { Schema } from "effect"
import { Sha256 } from "../../internal/hashes.ts"
import { partAt } from "../../model/storable/Storable.ts"
import { isSame, Key as RowKey, spanOf } from "../../model/table/Key.ts"
import { isLongerThan, startOf } from "../../model/table/longKeys.ts"
import type { Rows, Stored } from "../../model/table/Rows.ts"
import { Exit } from "../../replicated/wire/calls.ts"
import { Key } from "../../replicated/machine/sessions/IdempotencyCache.ts"
import { apply, Patch, type RowPatch } from "../../replicated/machine/stored/Patch.ts"
import { isRows } from "../../replicated/machine/stored/Stored.ts"
import type { Data } from "../../replicated/machine/stored/StoredState.ts"

/** A page of a sweep must fit into one call. So it names a row with a longer key by the start of that, and by a digest. */
const maxKeyLength = 2 ** 16
const LongKey = Schema.Struct({ start: RowKey, digest: Schema.String })
type LongKey = typeof LongKey.Type

const digestOf = (key: RowKey): string => {
  const hash = new Sha256()
  hash.add(JSON.stringify(key))
  return hash.hex()
}

const Change = Schema.Struct({
  service: Schema.String,
  patch: Patch,
  /** If present, the patch starts from nothing, and its result has had these migrations. */
  migrations: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Further rows to remove from the table at this path. */
  long: Schema.optionalKey(Schema.Struct({ path: Schema.Array(Schema.String), keys: Schema.Array(LongKey) })),
})
export type Change = typeof Change.Type

export const Page = Schema.Struct({
  changes: Schema.Array(Change),
  /** The answers to calls with idempotency keys. */
  remembered: Schema.Array(Schema.Struct({ key: Key, exit: Exit, length: Schema.Natural })),
})
export type Page = typeof Page.Type

/** Throws if the text is not the JSON of a page. */
export const parse = (text: string): Page => Schema.decodeUnknownSync(Page)(JSON.parse(text))

/** The change of some rows in the table at a path. */
export const ofRows = (service: string, path: ReadonlyArray<string>, rows: ReadonlyArray<RowPatch>): Change => ({
  service,
  patch: path.reduceRight<Patch>((patch, name) => ({ [name]: patch }), ["rows", null, rows]),
})

/** The removal of some rows from the table at a path. */
export const ofRemovals = (service: string, path: ReadonlyArray<string>, keys: ReadonlyArray<RowKey>): Change => {
  const isLong = (key: RowKey) => isLongerThan(key, maxKeyLength)
  const long = keys.filter(isLong).map((key) => ({ start: startOf(key), digest: digestOf(key) }))
  const change = ofRows(service, path, keys.filter((key) => !isLong(key)).map((key) => [key]))
  return long.length === 0 ? change : { ...change, long: { path, keys: long } }
}

/** Yields nothing if the row has gone. */
function* find(rows: Rows, { digest, start }: LongKey): Generator<RowKey> {
  for (const [key] of rows.contents.rows(spanOf({ gte: start }))) {
    if (!isSame(startOf(key), start)) return
    if (digestOf(key) === digest) return yield key
  }
}

const withoutLong = (stored: Stored, { long, service }: Change): Stored => {
  if (long === undefined) return stored
  const rows = partAt(stored, long.path)
  if (!isRows(rows, "Table")) throw new Error(`"${service}" has no table ${long.path.join(".")}`)
  const removals = long.keys.flatMap((key) => Array.from(find(rows, key), (found): RowPatch => [found]))
  return apply(ofRows(service, long.path, removals).patch, stored)
}

/** Throws if the data has no such table. */
export const applyTo = (data: Data, change: Change): Data =>
  change.migrations === undefined
    ? { stored: withoutLong(apply(change.patch, data.stored), change), migrations: data.migrations }
    : { stored: apply(change.patch, undefined), migrations: change.migrations }
