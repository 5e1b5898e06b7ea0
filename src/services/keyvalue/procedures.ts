/**
 * The procedures of the key-value store.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { TimeLimit } from "../../replicated/machine/annotations.ts"
import { ReadOnly } from "../../replicated/ReplicatedService.ts"
import { LimitExceeded } from "../LimitExceeded.ts"
import {
  CompareFailed,
  Condition,
  Entry,
  Expectation,
  LeaseNotFound,
  Put,
  Range,
  RangeOf,
  Write,
  WriteRefused,
} from "./model.ts"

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
