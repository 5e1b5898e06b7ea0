/**
 * The data types, errors and procedures of the key-value store. After an error, nothing was done.
 *
 * The store's revision rises by one with each call that changes anything. All writes of one call share a revision.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { TimeLimit } from "../../replicated/machine/service/annotations.ts"
import { ReadOnly } from "../../replicated/ReplicatedService.ts"
import { LimitExceeded } from "../LimitExceeded.ts"

/** A key with its value and history. */
export const Entry = Schema.Struct({
  key: Schema.String,
  value: Schema.String,
  /** The revision that created the key. If the key was deleted since, the latest creation counts. */
  createRevision: Schema.Natural,
  /** The revision that last wrote the key. */
  modRevision: Schema.Natural,
  /** How often the key was written since it was created, including the first time. */
  version: Schema.Natural,
  /** The lease with which the key ends, if any. */
  lease: Schema.NullOr(Schema.String),
}).annotate({ identifier: "Entry" })
export type Entry = typeof Entry.Type

/** The writes within `Transaction.run` count their revisions from here. They get the real one when that commits. */
export const uncommitted: number = 2 ** 52

/** An entry once its transaction has committed at this revision. */
export const committedAt = (entry: Entry, revision: number): Entry => ({
  ...entry,
  createRevision: entry.createRevision >= uncommitted ? revision : entry.createRevision,
  modRevision: revision,
})

const none = Schema.optionalKey(Schema.Never)
const expectations = <Fields extends Schema.Struct.Fields>(fields: Fields) =>
  [
    Schema.Struct({ ...fields, exists: Schema.Boolean, value: none, modRevision: none }),
    Schema.Struct({ ...fields, value: Schema.String, exists: none, modRevision: none }),
    Schema.Struct({ ...fields, modRevision: Schema.Natural, exists: none, value: none }),
  ] as const

/**
 * An expectation of a key: whether it exists, its value, or the revision that last wrote it. A `modRevision` of 0 means
 * that the key does not exist.
 */
export const Expectation = Schema.Union(expectations({})).annotate({ identifier: "Expectation" })
export type Expectation = typeof Expectation.Type

/** An expectation of the key that it names. */
export const Condition = Schema.Union(expectations({ key: Schema.String })).annotate({ identifier: "Condition" })
export type Condition = typeof Condition.Type

/** Writes a value. With a lease, the key ends when the lease does; otherwise it stays until it is deleted. */
export const Put = Schema.Struct({ key: Schema.String, value: Schema.String, lease: Schema.optional(Schema.String) })
export type Put = typeof Put.Type

/** A write of a transaction. */
export const Write = Schema.Union([
  Schema.Struct({ _tag: Schema.Literal("Put"), ...Put.fields }),
  Schema.Struct({ _tag: Schema.Literal("Delete"), key: Schema.String }),
]).annotate({ identifier: "Write" })
export type Write = typeof Write.Type

/**
 * A range of keys: those that start with `prefix`, from `from` up to but excluding `to`. Without any of these, all
 * keys.
 */
export const Keys = Schema.Struct({
  prefix: Schema.optional(Schema.String),
  from: Schema.optional(Schema.String),
  to: Schema.optional(Schema.String),
})
export type Keys = typeof Keys.Type

/** A range, and the maximum number of entries, from 1 to 1,000. Default: 1,000. */
export const RangeOf = Schema.Struct({ ...Keys.fields, limit: Schema.optional(Schema.Int) })
export type RangeOf = typeof RangeOf.Type

/** The entries of a range, in the order of their keys. */
export const Range = Schema.Struct({
  entries: Schema.Array(Entry),
  /** The key from which to continue, or `null` if this is all. */
  next: Schema.NullOr(Schema.String),
  /** The revision of the store at the time of the read. Watch from the next revision to miss nothing. */
  revision: Schema.Natural,
}).annotate({ identifier: "Range" })
export type Range = typeof Range.Type

/** A change that a watch delivers: the entry as it was written, or a key that was deleted or whose lease ended. */
export const Change = Schema.Union([
  Schema.TaggedStruct("Put", { entry: Entry }),
  Schema.TaggedStruct("Deleted", { key: Schema.String }),
]).annotate({ identifier: "Change" })
export type Change = typeof Change.Type

/** The key that changed. */
export const keyOf = (change: Change): string => change._tag === "Put" ? change.entry.key : change.key

/** The lease does not exist or has ended. Its keys are deleted. */
export class LeaseNotFound extends Schema.TaggedError<LeaseNotFound>()("LeaseNotFound", { lease: Schema.String }) {
  override get message(): string {
    return `the lease "${this.lease}" does not exist or has ended: grant another, and write its keys again`
  }
}

/** The key does not meet the expectation. `found` is its current entry, or `null` if it does not exist. */
export class CompareFailed extends Schema.TaggedError<CompareFailed>()("CompareFailed", {
  key: Schema.String,
  found: Schema.NullOr(Entry),
}) {
  override get message(): string {
    const found = this.found === null ? "is absent" : `was last written by revision ${this.found.modRevision}`
    return `"${this.key}" does not meet the expectation, it ${found}: decide again with the entry in \`found\`, and retry`
  }
}

/** A transaction writes the same key more than once. */
export class KeyWrittenTwice extends Schema.TaggedError<KeyWrittenTwice>()("KeyWrittenTwice", { key: Schema.String }) {
  override get message(): string {
    return `the transaction writes "${this.key}" more than once: keep only the last of these writes`
  }
}

/** Why the store may refuse a write. */
export const WriteRefused = Schema.Union([LimitExceeded, LeaseNotFound, KeyWrittenTwice])
export type WriteRefused = typeof WriteRefused.Type

/** The revision of the store after a write. */
export const Written = Schema.Struct({ revision: Schema.Natural })
export type Written = typeof Written.Type

/** The result of a deletion. */
export const Deleted = Schema.Struct({
  ...Written.fields,
  /** Whether the key existed. */
  deleted: Schema.Boolean,
})
export type Deleted = typeof Deleted.Type

/** A value to write if the key meets an expectation. */
export const Swap = Schema.Struct({ ...Put.fields, expected: Expectation })
export type Swap = typeof Swap.Type

/**
 * The writes to make if all conditions hold, and those to make otherwise. They take effect together. A branch may write
 * each key only once.
 */
export const Transaction = Schema.Struct({
  conditions: Schema.Array(Condition),
  then: Schema.Array(Write),
  else: Schema.optional(Schema.Array(Write)),
})
export type Transaction = typeof Transaction.Type

/** The result of a transaction. */
export const Transacted = Schema.Struct({
  ...Written.fields,
  /** Whether all conditions held. */
  succeeded: Schema.Boolean,
  /** If a condition did not hold, the entries of all conditions' keys, in order. Otherwise empty. */
  found: Schema.Array(Schema.NullOr(Entry)),
})
export type Transacted = typeof Transacted.Type

/** A lease that was granted or kept alive. */
export const Granted = Schema.Struct({ lease: Schema.String, timeToLiveMs: Schema.Natural })
export type Granted = typeof Granted.Type

/** The procedures of the key-value store. */
export const Procedures = RpcGroup.make(
  Rpc.make("Get", { payload: { key: Schema.String }, success: Schema.NullOr(Entry) }).annotate(ReadOnly, true),
  Rpc.make("Range", { payload: RangeOf, success: Range, error: LimitExceeded }).annotate(ReadOnly, true),
  Rpc.make("Put", { payload: Put, success: Written, error: WriteRefused }),
  Rpc.make("Delete", { payload: { key: Schema.String }, success: Deleted, error: Schema.Never }),
  Rpc.make("CompareAndSwap", {
    payload: Swap,
    success: Written,
    error: Schema.Union([...WriteRefused.members, CompareFailed]),
  }),
  Rpc.make("Transact", { payload: Transaction, success: Transacted, error: WriteRefused }),
  Rpc.make("Grant", { payload: { timeToLiveMs: Schema.Int }, success: Granted, error: LimitExceeded }),
  Rpc.make("KeepAlive", { payload: { lease: Schema.String }, success: Granted, error: LeaseNotFound }),
).annotateRpcs(TimeLimit, "Infinity").add(
  // Only this call keeps its time limit, because it deletes all the keys of a lease.
  Rpc.make("Revoke", { payload: { lease: Schema.String }, success: Written, error: LeaseNotFound }),
)
export type Procedures = RpcGroup.Rpcs<typeof Procedures>
