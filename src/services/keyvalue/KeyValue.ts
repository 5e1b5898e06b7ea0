/**
 * A key-value store with conditional writes, transactions, ranges, revisions, leases and watches.
 *
 * @module
 */
import { Clock, Option, Stream } from "effect"
import { violated } from "../../internal/invariant.ts"
import { checkOptions } from "../../internal/options.ts"
import * as Table from "../../model/Table.ts"
import type { WatchError } from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { watchForms, type WatchOptions } from "../../replicated/client/TypedClient.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { freshId, keepAlive } from "../Leases.ts"
import { check, noRoom } from "../LimitExceeded.ts"
import { entriesOfRange, lengthOfFound, partsOfTransaction, timeToLive } from "../limits.ts"
import {
  Change,
  committedAt,
  CompareFailed,
  keyOf,
  type Keys,
  LeaseNotFound,
  Procedures,
  uncommitted,
} from "./model.ts"
import * as Store from "./store.ts"

/** The revision of a call's writes. */
const revisionFor = ({ index, pendingCalls }: ReplicatedService.Call): number =>
  pendingCalls === undefined ? index : uncommitted + pendingCalls

const isProvisional = ({ modRevision = 0 }: { readonly modRevision?: number }): boolean => modRevision >= uncommitted

/** The store's revision after a call with these changes. */
const revisionOf = (changes: ReadonlyArray<Change>, call: ReplicatedService.Call): number =>
  changes.length > 0 ? revisionFor(call) : call.index - 1

/**
 * A replicated key-value store.
 *
 * @example
 * ```ts
 * import { KeyValue } from "@synod/synod"
 * import { Effect } from "effect"
 *
 * const order = Effect.gen(function* () {
 *   const store = yield* KeyValue.client
 *   const { revision } = yield* store.Put({ key: "soup", value: "tomato" })
 *   yield* store.CompareAndSwap({ key: "soup", value: "leek", expected: { modRevision: revision } })
 *   return yield* store.Get({ key: "soup" })
 * })
 * ```
 */
export const KeyValue: ReplicatedService.ReplicatedService<Procedures, Store.Store, Change> = ReplicatedService.make(
  "KeyValue",
  {
    rpcs: Procedures,
    state: Store.Store,
    initial: Store.empty,
    changes: Change,
    topics: (change) => [keyOf(change)],
    handlers: {
      *Get(store, { key }) {
        return [store, Store.entryOf(store, key) ?? null]
      },

      *Range(store, asked, { index }) {
        yield* check(entriesOfRange, asked.limit ?? entriesOfRange.most)
        return [store, Store.range(store, asked, index - 1)]
      },

      *Put(store, value, call) {
        yield* Store.checkPut(store, value, call)
        const [next, changes] = Store.put(store, value, revisionFor(call))
        return [next, { revision: revisionFor(call) }, changes]
      },

      *Delete(store, { key }, call) {
        const [next, changes] = Store.remove(store, key)
        return [next, { revision: revisionOf(changes, call), deleted: changes.length > 0 }, changes]
      },

      *CompareAndSwap(store, { expected, ...value }, call) {
        const { key } = value
        yield* Store.checkPut(store, value, call)
        if (!Store.holds(store, { key, ...expected })) {
          return yield* new CompareFailed({ key, found: Store.entryOf(store, key) ?? null })
        }
        const [next, changes] = Store.put(store, value, revisionFor(call))
        return [next, { revision: revisionFor(call) }, changes]
      },

      *Transact(store, { conditions, else: otherwise = [], then }, call) {
        yield* check(partsOfTransaction, conditions.length)
        for (const branch of [then, otherwise]) yield* Store.checkWrites(store, branch, call)
        const succeeded = conditions.every((condition) => Store.holds(store, condition))
        const found = succeeded ? [] : conditions.map(({ key }) => Store.entryOf(store, key) ?? null)
        yield* check(lengthOfFound, found.reduce((length, entry) => length + (entry?.value.length ?? 0), 0))
        const [next, changes] = Store.write(store, succeeded ? then : otherwise, revisionFor(call))
        return [next, { revision: revisionOf(changes, call), succeeded, found }, changes]
      },

      *Grant(store, { timeToLiveMs }, call) {
        yield* check(timeToLive, timeToLiveMs)
        yield* Store.checkGrant(store, call)
        const lease = yield* freshId
        return [Store.grant(store, lease, timeToLiveMs, yield* Clock.currentTimeMillis), { lease, timeToLiveMs }]
      },

      *KeepAlive(store, { lease }) {
        const found = Store.leaseOf(store, lease)
        if (found === undefined) return yield* new LeaseNotFound({ lease })
        const leases = keepAlive(store.leases, lease, yield* Clock.currentTimeMillis)
        return [{ ...store, leases }, { lease, timeToLiveMs: found.timeToLiveMs }]
      },

      *Revoke(store, { lease }, call) {
        const found = Store.leaseOf(store, lease)
        if (found === undefined) return yield* new LeaseNotFound({ lease })
        const [next, changes] = Store.dropLease(store, found)
        return [next, { revision: revisionOf(changes, call) }, changes]
      },
    },
    onDue: {
      *leases(store, lease) {
        return Store.dropLease(store, lease)
      },
    },
    deadlines: {
      isReplaced: true,
      next: ({ leases }) => Table.nextDueMs(leases),
      *onDue(store) {
        const lease = Option.getOrUndefined(Table.first(store.leases, { index: "due" }))
        return Store.dropLease(store, lease ?? violated("a lease is due, but the store has none"))
      },
    },
    stamp: {
      rows: { entries: committedAt },
      change: (change, index) =>
        change._tag === "Put" ? { ...change, entry: committedAt(change.entry, index) } : change,
      isProvisional: {
        CompareAndSwap: ({ expected }) => isProvisional(expected),
        Transact: ({ conditions }) => conditions.some(isProvisional),
      },
    },
    whenFull: {
      Put: (_, full) => noRoom(full),
      CompareAndSwap: (_, full) => noRoom(full),
      Transact: ({ else: otherwise = [], then }, full) =>
        [...then, ...otherwise].some(({ _tag }) => _tag === "Put") ? noRoom(full) : undefined,
      Grant: (_, full) => noRoom(full),
      Delete: () => undefined,
      KeepAlive: () => undefined,
      Revoke: () => undefined,
    },
  },
)

/** The keys to watch: a single one or a range. */
export interface WatchedKeys extends Keys {
  readonly key?: string | undefined
}

/** The changes of one revision. */
export interface Revision {
  readonly revision: number
  /** Only with `progress`. Together with the revision, it is a position that you can pass as `after` to continue. */
  readonly epoch?: number | undefined
  readonly changes: ReadonlyArray<Change>
}

/** A change of a key, and its revision. */
export type Watched = Change & { readonly revision: number }

/** Like `watchKeys`, but groups changes by revision. Revisions that do not change any of these keys are left out. */
export const watchRevisions = (
  watched: WatchedKeys,
  options?: Omit<WatchOptions, "topics">,
): Stream.Stream<Revision, WatchError, ReplicatedClient> => {
  checkOptions("the keys of a watch", watched, { key: "string", from: "string", to: "string", prefix: "string" })
  const { key, ...keys } = watched
  checkOptions("KeyValue.watch", options, watchForms)
  return Stream.map(
    KeyValue.watch({ ...options, topics: key ?? keys }),
    ({ index: revision, ...changes }) => ({ revision, ...changes }),
  )
}

/**
 * Streams the changes of these keys, each exactly once and in order, from a given revision or from now on. To miss
 * nothing after a read, watch from the revision after the read's.
 */
export const watchKeys = (
  keys: WatchedKeys,
  options?: Omit<WatchOptions, "topics">,
): Stream.Stream<Watched, WatchError, ReplicatedClient> =>
  watchRevisions(keys, options).pipe(
    Stream.map(({ changes, revision }) => changes.map((change): Watched => ({ ...change, revision }))),
    Stream.flattenIterable,
  )
