/**
 * The state of the key-value store: its reads, its writes, and the checks before them.
 *
 * @module
 */
import { type Effect, Option, Schema } from "effect"
import { unchecked } from "../../model/storable/Storable.ts"
import * as Table from "../../model/Table.ts"
import type { Call } from "../../replicated/ReplicatedService.ts"
import * as Leases from "../Leases.ts"
import { exceeding, type LimitExceeded, unlessRefused } from "../LimitExceeded.ts"
import * as Limits from "../limits.ts"
import {
  type Change,
  type Condition,
  Entry,
  KeyWrittenTwice,
  LeaseNotFound,
  type Put,
  type Range,
  type RangeOf,
  type Write,
  type WriteRefused,
} from "./model.ts"

/** The keys that end with a lease. */
type Keys = Table.Table<string, string>

/** How much an entry adds to the length of the store, if there is one. Its key counts twice, in case a lease holds it too. */
export const lengthOf = (entry: { readonly key: string; readonly value: string } | undefined): number =>
  entry === undefined ? 0 : 2 * entry.key.length + entry.value.length + Limits.entryOverhead

/**
 * The approximate size of the store in a snapshot, in UTF-16 units, if no character needs escaping. Every put
 * changes it, so transactions must not lock it.
 */
export const length = ({ entries, leases }: Store): number =>
  Table.weight(Table.unlocked(entries)) + Limits.entryOverhead * Table.size(Table.unlocked(leases))

const Entries = Table.schema(Entry, { key: ({ key }) => key, weight: lengthOf, protected: true })
const Keys = Table.schema(Schema.String, { key: (key) => key, protected: true })
const Granted = Leases.schema(Keys)

/**
 * The entries by key, and the leases. Each lease holds the keys that end with it.
 *
 * It is `unchecked`, since its contents have passed the Schemas of payloads, and no handler mutates them.
 */
export const Store = Schema.Struct({
  entries: Entries,
  leases: Granted,
}).annotate(unchecked)
export type Store = typeof Store.Type

/** An empty store. */
export const empty: Store = { entries: Table.empty(Entries), leases: Table.empty(Granted) }

/** The entry of a key, if there is one. */
export const entryOf = ({ entries }: Store, key: string): Entry | undefined =>
  Option.getOrUndefined(Table.get(entries, key))

/** The lease with an id, if there is one. */
export const leaseOf = ({ leases }: Store, id: string): Leases.Lease<Keys> | undefined =>
  Option.getOrUndefined(Table.get(leases, id))

/** The store after some writes, with the changes. */
export type Written = readonly [store: Store, changes: ReadonlyArray<Change>]

/** Adds or removes keys of a lease, if one is named and exists. */
const holding = (
  leases: Store["leases"],
  id: string | null | undefined,
  change: (keys: Keys, key: string) => Keys,
  key: string,
): Store["leases"] =>
  typeof id === "string" ? Table.modify(leases, id, (lease) => ({ ...lease, holds: change(lease.holds, key) })) : leases

/** Writes a value. Its lease, if any, must exist. */
export const put = (store: Store, { key, lease, value }: Put, revision: number): Written => {
  const before = entryOf(store, key)
  const entry: Entry = {
    key,
    value,
    createRevision: before?.createRevision ?? revision,
    modRevision: revision,
    version: (before?.version ?? 0) + 1,
    lease: lease ?? null,
  }
  const leases = holding(holding(store.leases, before?.lease, Table.remove, key), lease, Table.set, key)
  return [{ entries: Table.set(store.entries, entry), leases }, [{ _tag: "Put", entry }]]
}

/** Deletes a key, if it exists. */
export const remove = (store: Store, key: string): Written => {
  const before = entryOf(store, key)
  if (before === undefined) return [store, []]
  const leases = holding(store.leases, before.lease, Table.remove, key)
  return [{ entries: Table.remove(store.entries, key), leases }, [{ _tag: "Deleted", key }]]
}

/** Makes several writes in order. Their leases must exist. */
export const write = (store: Store, writes: ReadonlyArray<Write>, revision: number): Written => {
  const changes: Array<Change> = []
  let written = store
  for (const one of writes) {
    const [next, made] = one._tag === "Put" ? put(written, one, revision) : remove(written, one.key)
    written = next
    changes.push(...made)
  }
  return [written, changes]
}

/** Adds a lease that starts now. */
export const grant = (store: Store, id: string, timeToLiveMs: number, nowMs: number): Store => ({
  ...store,
  leases: Leases.grant(store.leases, id, timeToLiveMs, nowMs, Table.empty(Keys)),
})

export const dropLease = ({ entries, leases }: Store, { holds, id }: Leases.Lease<Keys>): Written => [
  { entries: Table.removeMany(entries, holds), leases: Table.remove(leases, id) },
  Array.from(holds, (key) => ({ _tag: "Deleted", key })),
]

export const holds = (store: Store, condition: Condition): boolean => {
  const found = entryOf(store, condition.key)
  if (condition.exists !== undefined) return condition.exists === (found !== undefined)
  if (condition.value !== undefined) return condition.value === found?.value
  return condition.modRevision === (found?.modRevision ?? 0)
}

/** Reads a range. The result ends early at its limit, or when its values together are too long. */
export const range = (
  { entries }: Store,
  { from, limit = Limits.entriesOfRange.most, prefix, to }: RangeOf,
  revision: number,
): Range => {
  const found: Array<Entry> = []
  let length = 0
  for (const entry of Table.range(entries, { prefix, gte: from, lt: to })) {
    if (found.length === limit || length > Limits.maxRangeLength) return { entries: found, next: entry.key, revision }
    found.push(entry)
    length += entry.value.length
  }
  return { entries: found, next: null, revision }
}

// ---------------------------------------------------------------------------------------------------------------------
// Checks writes against the limits.

/**
 * The limit for the whole store. It is the same on every replica, whatever its memory. A node with less room refuses
 * writes earlier.
 */
const roomOf = ({ quota }: Call): Limits.Limit =>
  quota === undefined ? Limits.lengthOfStore : {
    what: Limits.lengthOfStore.what,
    least: 0,
    most: quota,
    cure: `delete keys that are no longer needed, or raise the setting "quota"`,
  }

/** The error for growth beyond the limit. Writes that do not make the store larger are always allowed. */
const refusalOfGrowth = (store: Store, growth: number, call: Call): LimitExceeded | undefined =>
  growth <= 0 ? undefined : exceeding(roomOf(call), length(store) + growth)

/** How much a write adds to the length of the store. */
const growthOf = (store: Store, put: Put): number => lengthOf(put) - lengthOf(entryOf(store, put.key))

/**
 * The error for a value that does not fit into the store. If there is plenty of room, the key's current value need not
 * be looked up.
 */
const refusalOfRoom = (store: Store, put: Put, call: Call): LimitExceeded | undefined =>
  length(store) + lengthOf(put) <= (call.quota ?? Limits.lengthOfStore.most)
    ? undefined
    : refusalOfGrowth(store, growthOf(store, put), call)

/** How many keys the earlier writes of a transaction add to each lease. */
type Ahead = ReadonlyMap<string, number>

const alone: Ahead = new Map()

const refusalOfPut = (
  store: Store,
  { key, lease: id, value }: Put,
  ahead: Ahead,
  { quota }: Call,
): LimitExceeded | LeaseNotFound | undefined => {
  const outOfBounds = exceeding(Limits.keyLength, key.length) ??
    (quota === undefined ? exceeding(Limits.valueLength, value.length) : undefined)
  if (outOfBounds !== undefined || id === undefined) return outOfBounds
  const lease = leaseOf(store, id)
  if (lease === undefined) return new LeaseNotFound({ lease: id })
  return exceeding(
    Limits.keysOfLease,
    Table.size(lease.holds) + (ahead.get(id) ?? 0) + (Table.has(lease.holds, key) ? 0 : 1),
  )
}

const refusalOf = (store: Store, writes: ReadonlyArray<Write>, call: Call): WriteRefused | undefined => {
  const keys = new Set<string>()
  const ahead = new Map<string, number>()
  let ofValues = 0
  let growth = 0
  for (const write of writes) {
    const { key } = write
    if (keys.has(key)) return new KeyWrittenTwice({ key })
    keys.add(key)
    if (write._tag === "Delete") {
      const outOfBounds = exceeding(Limits.keyLength, key.length)
      if (outOfBounds !== undefined) return outOfBounds
      growth -= lengthOf(entryOf(store, key))
      continue
    }
    const refusal = refusalOfPut(store, write, ahead, call)
    if (refusal !== undefined) return refusal
    ofValues += write.value.length
    growth += growthOf(store, write)
    const { lease } = write
    if (lease === undefined || entryOf(store, key)?.lease === lease) continue
    ahead.set(lease, (ahead.get(lease) ?? 0) + 1)
  }
  return exceeding(Limits.lengthOfTransaction, ofValues) ?? refusalOfGrowth(store, growth, call)
}

/** Fails unless this value can be written. */
export const checkPut = (store: Store, put: Put, call: Call): Effect.Effect<void, LimitExceeded | LeaseNotFound> =>
  unlessRefused(refusalOfPut(store, put, alone, call) ?? refusalOfRoom(store, put, call))

/** Fails unless a lease can be granted. */
export const checkGrant = (store: Store, call: Call): Effect.Effect<void, LimitExceeded> =>
  unlessRefused(refusalOfGrowth(store, Limits.entryOverhead, call))

/** Fails unless a transaction can make these writes. */
export const checkWrites = (
  store: Store,
  writes: ReadonlyArray<Write>,
  call: Call,
): Effect.Effect<void, WriteRefused> =>
  unlessRefused(exceeding(Limits.partsOfTransaction, writes.length) ?? refusalOf(store, writes, call))
