/**
 * The procedures of the key-value store.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import { ReadOnly } from "../../replicated/ReplicatedService.ts"
import { LimitExceeded } from "../LimitExceeded.ts"
import type { Procedure } from "../Procedure.ts"
import type { WriteRefused } from "./limits.ts"
import {
  CompareFailed,
  Condition,
  Entry,
  Expectation,
  KeyWrittenTwice,
  LeaseNotFound,
  type Put as PutPayload,
  putFields,
  Write,
} from "./model.ts"
import { Range as RangeResult, rangeFields, type RangeOf } from "./range.ts"

const Written = Schema.Struct({ revision: Schema.Natural })
/** The revision of the store after a write. */
export type Written = typeof Written.Type

const WriteRefused: Schema.Codec<WriteRefused, unknown> = Schema.Union([LimitExceeded, LeaseNotFound, KeyWrittenTwice])

/** The result of a deletion. */
export interface Deleted extends Written {
  /** Whether the key existed. */
  readonly deleted: boolean
}

/** A value to write if the key meets an expectation. */
export interface Swap extends PutPayload {
  readonly expected: Expectation
}

/**
 * The writes to make if all conditions hold, and those to make otherwise. They take effect together. A branch may write
 * each key only once.
 */
export interface Transaction {
  readonly conditions: ReadonlyArray<Condition>
  readonly then: ReadonlyArray<Write>
  readonly else?: ReadonlyArray<Write> | undefined
}

/** The result of a transaction. */
export interface Transacted extends Written {
  /** Whether all conditions held. */
  readonly succeeded: boolean
  /** If a condition did not hold, the entries of all conditions' keys, in order. Otherwise empty. */
  readonly found: ReadonlyArray<Entry | null>
}

/** The procedures of the key-value store. */
export type Procedures =
  | Procedure<"Get", { readonly key: string }, Entry | null>
  | Procedure<"Range", RangeOf, RangeResult, LimitExceeded>
  | Procedure<"Put", PutPayload, Written, WriteRefused>
  | Procedure<"Delete", { readonly key: string }, Deleted>
  | Procedure<"CompareAndSwap", Swap, Written, WriteRefused | CompareFailed>
  | Procedure<"Transact", Transaction, Transacted, WriteRefused>
  | Procedure<"Grant", { readonly timeToLiveMs: number }, Granted, LimitExceeded>
  | Procedure<"KeepAlive", { readonly lease: string }, Granted, LeaseNotFound>
  | Procedure<"Revoke", { readonly lease: string }, Written, LeaseNotFound>

type Of<Tag extends Procedures["_tag"]> = Extract<Procedures, { readonly _tag: Tag }>

/** Reads the entry of a key, or `null`. */
export const Get: Of<"Get"> = Rpc.make("Get", {
  payload: { key: Schema.String },
  success: Schema.NullOr(Entry),
}).annotate(ReadOnly, true)

/** Reads the entries of a range. */
export const Range: Of<"Range"> = Rpc.make("Range", {
  payload: rangeFields,
  success: RangeResult,
  error: LimitExceeded,
}).annotate(ReadOnly, true)

/** Writes a value. */
export const Put: Of<"Put"> = Rpc.make("Put", {
  payload: putFields,
  success: Written,
  error: WriteRefused,
})

/** Deletes a key, if it exists. */
export const Delete: Of<"Delete"> = Rpc.make("Delete", {
  payload: { key: Schema.String },
  success: Schema.Struct({ revision: Schema.Natural, deleted: Schema.Boolean }),
})

/** Writes a value if the key meets an expectation. Otherwise fails with the current entry. */
export const CompareAndSwap: Of<"CompareAndSwap"> = Rpc.make("CompareAndSwap", {
  payload: { ...putFields, expected: Expectation },
  success: Written,
  error: Schema.Union([LimitExceeded, LeaseNotFound, KeyWrittenTwice, CompareFailed]),
})

/** Checks conditions and writes several keys at once. */
export const Transact: Of<"Transact"> = Rpc.make("Transact", {
  payload: {
    conditions: Schema.Array(Condition),
    then: Schema.Array(Write),
    else: Schema.optional(Schema.Array(Write)),
  },
  success: Schema.Struct({
    revision: Schema.Natural,
    succeeded: Schema.Boolean,
    found: Schema.Array(Schema.NullOr(Entry)),
  }),
  error: WriteRefused,
})

const Granted = Schema.Struct({ lease: Schema.String, timeToLiveMs: Schema.Natural })
/** A lease that was granted or kept alive. */
export type Granted = typeof Granted.Type

/** Grants a lease. Keys that are written with it end when it does. */
export const Grant: Of<"Grant"> = Rpc.make("Grant", {
  payload: { timeToLiveMs: Schema.Int },
  success: Granted,
  error: LimitExceeded,
})

/** Restarts the time of a lease. */
export const KeepAlive: Of<"KeepAlive"> = Rpc.make("KeepAlive", {
  payload: { lease: Schema.String },
  success: Granted,
  error: LeaseNotFound,
})

/** Ends a lease, and deletes its keys. */
export const Revoke: Of<"Revoke"> = Rpc.make("Revoke", {
  payload: { lease: Schema.String },
  success: Written,
  error: LeaseNotFound,
})
