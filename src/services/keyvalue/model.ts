/**
 * The data types of the key-value store. Its revision is a number that rises by one with each call that changes
 * anything. All writes of one call share a revision.
 *
 * @module
 */
import { Schema } from "effect"
import type { PayloadSchema } from "../Procedure.ts"

/** A key with its value and history. */
export interface Entry {
  readonly key: string
  readonly value: string
  /** The revision that created the key. If the key was deleted since, the latest creation counts. */
  readonly createRevision: number
  /** The revision that last wrote the key. */
  readonly modRevision: number
  /** How often the key was written since it was created, including the first time. */
  readonly version: number
  /** The lease with which the key ends, if any. */
  readonly lease: string | null
}
export const Entry: Schema.Codec<Entry, unknown> = Schema.Struct({
  key: Schema.String,
  value: Schema.String,
  createRevision: Schema.Natural,
  modRevision: Schema.Natural,
  version: Schema.Natural,
  lease: Schema.NullOr(Schema.String),
}).annotate({ identifier: "Entry" })

/** The writes within `Transaction.run` count their revisions from here. They get the real one when that commits. */
export const uncommitted: number = 2 ** 52

/** An entry once its transaction has committed at this revision. */
export const committedAt = (entry: Entry, revision: number): Entry => ({
  ...entry,
  createRevision: entry.createRevision >= uncommitted ? revision : entry.createRevision,
  modRevision: revision,
})

/**
 * An expectation of a key: whether it exists, its value, or the revision that last wrote it. A `modRevision` of 0 means
 * that the key does not exist.
 */
export type Expectation =
  | { readonly exists: boolean; readonly value?: never; readonly modRevision?: never }
  | { readonly value: string; readonly exists?: never; readonly modRevision?: never }
  | { readonly modRevision: number; readonly exists?: never; readonly value?: never }

/** An expectation of the key that it names. */
export type Condition = { readonly key: string } & Expectation

const none = Schema.optionalKey(Schema.Never)
const expectations = <Fields extends Schema.Struct.Fields>(fields: Fields) =>
  [
    Schema.Struct({ ...fields, exists: Schema.Boolean, value: none, modRevision: none }),
    Schema.Struct({ ...fields, value: Schema.String, exists: none, modRevision: none }),
    Schema.Struct({ ...fields, modRevision: Schema.Natural, exists: none, value: none }),
  ] as const
export const Expectation: PayloadSchema<Expectation> = Schema.Union(expectations({}))
  .annotate({ identifier: "Expectation" })
export const Condition: PayloadSchema<Condition> = Schema.Union(expectations({ key: Schema.String }))
  .annotate({ identifier: "Condition" })

/** Writes a value. With a lease, the key ends when the lease does; otherwise it stays until it is deleted. */
export interface Put {
  readonly key: string
  readonly value: string
  readonly lease?: string | undefined
}
/** The fields of `Put`. */
export const putFields: {
  readonly key: typeof Schema.String
  readonly value: typeof Schema.String
  readonly lease: Schema.optional<typeof Schema.String>
} = { key: Schema.String, value: Schema.String, lease: Schema.optional(Schema.String) }

/** A write of a transaction. */
export type Write = { readonly _tag: "Put" } & Put | { readonly _tag: "Delete"; readonly key: string }
export const Write: PayloadSchema<Write> = Schema.Union([
  Schema.Struct({ _tag: Schema.Literal("Put"), ...putFields }),
  Schema.Struct({ _tag: Schema.Literal("Delete"), key: Schema.String }),
]).annotate({ identifier: "Write" })

/** A change that a watch delivers: the entry as it was written, or a key that was deleted or whose lease ended. */
export type Change = { readonly _tag: "Put"; readonly entry: Entry } | {
  readonly _tag: "Deleted"
  readonly key: string
}
export const Change: Schema.Codec<Change, unknown> = Schema.Union([
  Schema.TaggedStruct("Put", { entry: Entry }),
  Schema.TaggedStruct("Deleted", { key: Schema.String }),
]).annotate({ identifier: "Change" })

/** The key that changed. */
export const keyOf = (change: Change): string => change._tag === "Put" ? change.entry.key : change.key
