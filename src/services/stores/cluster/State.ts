/**
 * The state of the service behind Effect Cluster, with the rules for its locks and its runners.
 *
 * @module
 */
import { Schema } from "effect"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { unchecked } from "../../../model/storable/Storable.ts"
import * as Table from "../../../model/Table.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { find } from "../rows.ts"
import { Mail } from "./Mail.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The locks of shards.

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

export const Locks = Table.schema(Lock, { key: ({ shard }) => shard, protected: true }).annotate(unchecked)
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

/** The locks of those shards that are free, or that the holder has already. None has a token below `minToken`. */
export const acquiredLocks = (
  locks: Locks,
  { call, holder, leaseMs, shards }: Asked & { readonly call: number; readonly leaseMs: number },
  nowMs: number,
  minToken = 1,
): ReadonlyArray<Lock> =>
  shards.flatMap((shard) => {
    const [last, expiresAtMs] = [find(locks, shard), nowMs + leaseMs]
    if (last !== undefined && isOf(last, holder)) {
      const fencingToken = Math.max(last.fencingToken, minToken)
      return call < last.call ? [] : [{ ...last, call, expiresAtMs, fencingToken }]
    }
    if (last !== undefined && nowMs < last.expiresAtMs) return []
    return [{ shard, holder, call, expiresAtMs, fencingToken: Math.max((last?.fencingToken ?? 0) + 1, minToken) }]
  })

/** The lock that a new one replaces, if its holder has not released it. */
export const takenOver = (locks: Locks, { holder, shard }: Lock): Lock | undefined => {
  const last = find(locks, shard)
  return last !== undefined && last.expiresAtMs > 0 && !isOf(last, holder) ? last : undefined
}

/** The holder's locks of these shards. A lock that has expired counts until another runner takes it. */
export const heldLocks = (locks: Locks, { holder, shards }: Asked): ReadonlyArray<Lock> =>
  shards.flatMap((shard) => find(locks, shard) ?? []).filter((lock) => isOf(lock, holder) && lock.expiresAtMs > 0)

/** Releases locks, except those that a later call has acquired again. */
export const releaseLocks = (locks: Locks, asked: Asked, call: number): Locks =>
  Table.setMany(
    locks,
    heldLocks(locks, asked).filter((lock) => lock.call < call).map((lock) => ({ ...lock, call, expiresAtMs: 0 })),
  )

// ---------------------------------------------------------------------------------------------------------------------
// The registry of runners. A runner drops out of it unless it refreshes its locks.

const Runner = Schema.Struct({
  address: Schema.String,
  json: Schema.String,
  isHealthy: Schema.Boolean,
  machineId: Schema.Number,
  expiresAtMs: Schema.Number,
  /** Whether the runner has dropped out. A refresh brings it back. */
  isSilent: Schema.optionalKey(Schema.Boolean),
})
type Runner = typeof Runner.Type

export const Runners = Table.schema(Runner, {
  key: ({ address }) => address,
  due: ({ expiresAtMs }) => expiresAtMs,
  protected: true,
})
  .annotate(unchecked)
export type Runners = typeof Runners.Type

/** The id of a message has room for this many machines. */
const machines = 1024

/** The next machine id whose messages cannot be confused with those of a registered runner, if there is one. */
export const machineIdAfter = (runners: Runners, last: number): number => {
  const used = new Set(Array.from(runners, ({ machineId }) => machineId % machines))
  let next = last + 1
  while (used.size < machines && used.has(next % machines)) next++
  return next
}

/** How long a runner that has dropped out can come back by a refresh. After that it must register again. */
const rememberedMs = 3_600_000

/** Drops a runner whose time is up, or forgets one that has stayed silent. */
export const expireRunner = (runners: Runners, runner: Runner): Runners =>
  runner.isSilent
    ? Table.remove(runners, runner.address)
    : Table.set(runners, { ...runner, isSilent: true, expiresAtMs: runner.expiresAtMs + rememberedMs })

/** Keeps a runner listed, if it is registered. */
export const keepListed = (runners: Runners, address: string, expiresAtMs: number): Runners =>
  Table.modify(runners, address, ({ isSilent: _, ...runner }) => ({ ...runner, expiresAtMs }))

export const State = Schema.Struct({ runners: Runners, lastMachineId: Schema.Natural, locks: Locks, mail: Mail })
export type State = typeof State.Type

/** The handlers for a group of procedures. */
export type Handlers<Group> = ReplicatedService.Handlers<RpcGroup.Rpcs<Group>, State, never>
