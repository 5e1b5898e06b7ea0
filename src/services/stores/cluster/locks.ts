/**
 * The locks of shards.
 *
 * @module
 */
import { Schema } from "effect"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import { find } from "../rows.ts"

/** The holder of a lock. A runner that restarts has the same address, but is another process. */
export const Holder = Schema.Struct({ address: Schema.String, process: Schema.String })
export type Holder = typeof Holder.Type

/** The latest lock of a shard. It stays after it has ended, so that the next one gets a higher token. */
export const Lock = Schema.Struct({
  shard: Schema.String,
  holder: Holder,
  fencingToken: Schema.Number,
  /** 0 once the holder has released it. */
  expiresAtMs: Schema.Number,
  /** A process numbers its calls, since they may reach the log in any order. This is the latest call for the lock. */
  call: Schema.Number,
})
export type Lock = typeof Lock.Type

export const Locks = Table.schema(Lock, { key: ({ shard }) => shard }).annotate(unchecked)
export type Locks = typeof Locks.Type

const isOf = ({ holder }: Lock, { address, process }: Holder): boolean =>
  holder.address === address && holder.process === process

/** Whether another process has locked a shard last. If so, this one must not touch the shard's messages. */
export const isFenced = (locks: Locks, shard: string, process: string): boolean =>
  (find(locks, shard)?.holder.process ?? process) !== process

interface Asked {
  readonly holder: Holder
  readonly shards: ReadonlyArray<string>
}

/** The locks of those shards that are free, or that the holder has already. */
export const acquired = (
  locks: Locks,
  { call, holder, leaseMs, shards }: Asked & { readonly call: number; readonly leaseMs: number },
  nowMs: number,
): ReadonlyArray<Lock> =>
  shards.flatMap((shard) => {
    const [last, expiresAtMs] = [find(locks, shard), nowMs + leaseMs]
    if (last !== undefined && isOf(last, holder)) return call < last.call ? [] : [{ ...last, call, expiresAtMs }]
    if (last !== undefined && nowMs < last.expiresAtMs) return []
    return [{ shard, holder, call, expiresAtMs, fencingToken: (last?.fencingToken ?? 0) + 1 }]
  })

/** The lock that a new one replaces, if its holder has not released it. */
export const takenOver = (locks: Locks, { holder, shard }: Lock): Lock | undefined => {
  const last = find(locks, shard)
  return last !== undefined && last.expiresAtMs > 0 && !isOf(last, holder) ? last : undefined
}

/** The holder's locks of these shards. A lock that has expired counts until another runner takes it. */
export const held = (locks: Locks, { holder, shards }: Asked): ReadonlyArray<Lock> =>
  shards.flatMap((shard) => find(locks, shard) ?? []).filter((lock) => isOf(lock, holder) && lock.expiresAtMs > 0)

/** Releases locks, except those that a later call has acquired again. */
export const release = (locks: Locks, asked: Asked, call: number): Locks =>
  Table.setMany(
    locks,
    held(locks, asked).filter((lock) => lock.call < call).map((lock) => ({ ...lock, call, expiresAtMs: 0 })),
  )
