/**
 * The state of the key-value store, and the effect of writes on it.
 *
 * @module
 */
import { Option, Schema } from "effect"
import { unchecked } from "../../model/storable/Storable.ts"
import * as Table from "../../model/Table.ts"
import * as Leases from "../Leases.ts"
import { type Change, type Condition, Entry, type Put, type Write } from "./model.ts"

/** The keys that end with a lease. */
type Keys = Table.Table<string, string>

/** The entries by key, and the leases. Each lease holds the keys that end with it. */
export interface Store {
  readonly entries: Table.Table<Entry, string>
  readonly leases: Leases.Leases<Table.Table<string, string>>
}

/** The size of an entry or a lease apart from its key and value. */
const overhead = 128

/** How much an entry adds to the length of the store, if there is one. Its key counts twice, in case a lease holds it too. */
export const lengthOf = (entry: { readonly key: string; readonly value: string } | undefined): number =>
  entry === undefined ? 0 : 2 * entry.key.length + entry.value.length + overhead

/** How much a lease adds to the length of the store, without its keys. */
export const lengthOfLease: number = overhead

/**
 * The approximate size of the store in a snapshot, in UTF-16 units, if no character needs escaping. Every put
 * changes it, so transactions must not lock it.
 */
export const length = ({ entries, leases }: Store): number =>
  Table.weight(Table.unlocked(entries)) + lengthOfLease * Table.size(Table.unlocked(leases))

const Entries = Table.schema(Entry, { key: ({ key }) => key, weight: lengthOf })
const Keys = Table.schema(Schema.String, { key: (key) => key })
const Granted = Leases.schema(Keys)

/** It is `unchecked`, since its contents have passed the Schemas of payloads, and no handler mutates them. */
export const Store: Schema.Codec<Store, unknown> = Schema.Struct({ entries: Entries, leases: Granted }).annotate(
  unchecked,
)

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

/** Removes a lease and its keys. */
export const dropLease = ({ entries, leases }: Store, { holds, id }: Leases.Lease<Keys>): Written => [
  { entries: Table.removeMany(entries, holds), leases: Table.remove(leases, id) },
  Array.from(holds, (key) => ({ _tag: "Deleted", key })),
]

/** Whether a condition holds. */
export const holds = (store: Store, condition: Condition): boolean => {
  const found = entryOf(store, condition.key)
  if (condition.exists !== undefined) return condition.exists === (found !== undefined)
  if (condition.value !== undefined) return condition.value === found?.value
  return condition.modRevision === (found?.modRevision ?? 0)
}
