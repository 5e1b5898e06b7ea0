/**
 * A slice of a split's work: rows to set or to remove, as the patches of a write set. So rows move as they are stored, with
 * their index keys and unknown fields, and the log that takes them holds only ordinary write sets.
 *
 * @module
 */
import { Schema } from "effect"
import { Exit } from "../../wire/calls.ts"
import { Key } from "../IdempotencyCache.ts"
import { apply, Patch, type RowPatch } from "../stored/Patch.ts"
import type { Data } from "../StoredState.ts"

const Change = Schema.Struct({
  service: Schema.String,
  patch: Patch,
  /** If present, the patch starts from nothing, and its result has had these migrations. */
  migrations: Schema.optionalKey(Schema.Array(Schema.String)),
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

/** Throws if the data has no such table. */
export const applyTo = (data: Data, { migrations, patch }: Change): Data =>
  migrations === undefined
    ? { stored: apply(patch, data.stored), migrations: data.migrations }
    : { stored: apply(patch, undefined), migrations }
