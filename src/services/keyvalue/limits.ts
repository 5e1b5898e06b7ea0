/**
 * The limits of the key-value store. Handlers test them, so the outcome of old entries depends on each number here.
 *
 * @module
 */
import type { Effect } from "effect"
import * as Table from "../../model/Table.ts"
import type { Call } from "../../replicated/ReplicatedService.ts"
import { exceeding, type Limit, type LimitExceeded, unlessRefused } from "../LimitExceeded.ts"
import { KeyWrittenTwice, LeaseNotFound, type Put, type Write } from "./model.ts"
import { entryOf, leaseOf, length, lengthOf, lengthOfLease, type Store } from "./store.ts"

const keyLength: Limit = {
  what: "the length of a key, in UTF-16 units,",
  least: 1,
  most: 1024,
  cure: "choose another key",
}

/** The limit for a value in entries without a quota. In others, it may be as long as a call allows. */
const valueLength: Limit = {
  what: "the length of a value, in UTF-16 units,",
  least: 0,
  most: 65_536,
  cure: "store large data elsewhere, and only its name here",
}

const keysOfLease: Limit = {
  what: "the number of keys with one lease",
  least: 0,
  most: 1024,
  cure: "grant another lease for the rest",
}

/** The limit for a transaction's conditions, and for the writes in each branch. */
export const partsOfTransaction: Limit = {
  what: "the number of conditions or writes in a transaction",
  least: 0,
  most: 128,
  cure: "split it into several transactions",
}

const lengthOfTransaction: Limit = {
  what: "the length of all values in a transaction, in UTF-16 units,",
  least: 0,
  most: 1_048_576,
  cure: "split it into several transactions",
}

/** The limit for the entries that a transaction returns when a condition does not hold. */
export const lengthOfFound: Limit = {
  what: "the length of the values at the conditions of a transaction that fails, in UTF-16 units,",
  least: 0,
  most: 8_388_608,
  cure: "give it fewer conditions on keys with long values",
}

/** The limit for the entries that a range returns. */
export const entriesOfRange: Limit = {
  what: "the limit of a range",
  least: 1,
  most: 1000,
  cure: "read the rest from `next` on",
}

/** The limit for the whole store in entries without a quota. */
const lengthOfStore: Limit = {
  what: "the length of the whole store, in UTF-16 units,",
  least: 0,
  most: 50_331_648,
  cure: "delete keys that are no longer needed, or store large data elsewhere",
}

/**
 * The limit for the whole store. It is the same on every replica, whatever its memory. A node with less room refuses
 * writes earlier (src/replicated/replica/MemoryBudget.ts).
 */
const roomOf = ({ quota }: Call): Limit =>
  quota === undefined ? lengthOfStore : {
    what: lengthOfStore.what,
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
  length(store) + lengthOf(put) <= (call.quota ?? lengthOfStore.most)
    ? undefined
    : refusalOfGrowth(store, growthOf(store, put), call)

/** A range is cut when its values together reach this length, in UTF-16 units. */
export const lengthOfRange = 1_048_576

/** Why the store may refuse a write. */
export type WriteRefused = LimitExceeded | LeaseNotFound | KeyWrittenTwice

/** How many keys the earlier writes of a transaction add to each lease. */
type Ahead = ReadonlyMap<string, number>

const alone: Ahead = new Map()

const refusalOfPut = (
  store: Store,
  { key, lease: id, value }: Put,
  ahead: Ahead,
  { quota }: Call,
): LimitExceeded | LeaseNotFound | undefined => {
  const outOfBounds = exceeding(keyLength, key.length) ??
    (quota === undefined ? exceeding(valueLength, value.length) : undefined)
  if (outOfBounds !== undefined || id === undefined) return outOfBounds
  const lease = leaseOf(store, id)
  if (lease === undefined) return new LeaseNotFound({ lease: id })
  return exceeding(keysOfLease, Table.size(lease.holds) + (ahead.get(id) ?? 0) + (Table.has(lease.holds, key) ? 0 : 1))
}

const refusalOf = (store: Store, writes: ReadonlyArray<Write>, call: Call): WriteRefused | undefined => {
  const keys = new Set<string>()
  const ahead = new Map<string, number>()
  let [ofValues, growth] = [0, 0]
  for (const write of writes) {
    const { key } = write
    if (keys.has(key)) return new KeyWrittenTwice({ key })
    keys.add(key)
    if (write._tag === "Delete") {
      const outOfBounds = exceeding(keyLength, key.length)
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
  return exceeding(lengthOfTransaction, ofValues) ?? refusalOfGrowth(store, growth, call)
}

/** Fails unless this value can be written. */
export const checkPut = (store: Store, put: Put, call: Call): Effect.Effect<void, LimitExceeded | LeaseNotFound> =>
  unlessRefused(refusalOfPut(store, put, alone, call) ?? refusalOfRoom(store, put, call))

/** Fails unless a lease can be granted. */
export const checkGrant = (store: Store, call: Call): Effect.Effect<void, LimitExceeded> =>
  unlessRefused(refusalOfGrowth(store, lengthOfLease, call))

/** Fails unless a transaction can make these writes. */
export const checkWrites = (
  store: Store,
  writes: ReadonlyArray<Write>,
  call: Call,
): Effect.Effect<void, WriteRefused> =>
  unlessRefused(exceeding(partsOfTransaction, writes.length) ?? refusalOf(store, writes, call))
