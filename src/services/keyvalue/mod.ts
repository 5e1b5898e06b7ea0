/**
 * A replicated key-value store.
 *
 * @example Write a key
 * ```ts
 * import { KeyValue } from "@synod/synod/services/keyvalue"
 * import { Effect } from "effect"
 *
 * const put = Effect.flatMap(KeyValue.client, (store) => store.Put({ key: "colour", value: "green" }))
 * ```
 * @module
 */
export { CompareFailed, KeyWrittenTwice, LeaseNotFound } from "./model.ts"
export type { Change, Condition, Entry, Expectation, Keys, Put, Range, RangeOf, Write, WriteRefused } from "./model.ts"
export type { Deleted, Granted, Procedures, Swap, Transacted, Transaction, Written } from "./model.ts"
export type { Store } from "./store.ts"
export { KeyValue, type Revision, type Watched, type WatchedKeys, watchKeys, watchRevisions } from "./KeyValue.ts"
export type { Lease, Leases } from "../Leases.ts"
export { LimitExceeded } from "../LimitExceeded.ts"
export type { PayloadSchema, Procedure } from "../Procedure.ts"
export type { Pair, SortedMap } from "../SortedMap.ts"
