/**
 * The `RunnerStorage` of Effect Cluster on a Synod group.
 *
 * @module
 */
import { Clock, Context, Effect, Layer } from "effect"
import { ClusterError, RunnerStorage, ShardingConfig } from "effect/cluster"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { Shards } from "../../services/stores/cluster/service.ts"
import { leaseMsOf } from "../../services/stores/rows.ts"
import { FencingTokens, ThisProcess } from "./FencingTokens.ts"

/**
 * The locks that this process has acquired, and that Effect has not refreshed yet. If the group is slow, Effect starts
 * to refresh a lock too late to notice its loss within the lease. So other refreshes take it along, for the length of
 * one lease.
 */
class RecentLocks {
  readonly #leaseMs: number
  readonly #acquiredAtMs = new Map<string, number>()
  #refreshedAtMs = -Infinity

  constructor(leaseMs: number) {
    this.#leaseMs = leaseMs
  }

  add(shard: string, nowMs: number): void {
    this.#acquiredAtMs.set(shard, nowMs)
  }

  /** The locks to refresh along with these. Mostly there are none, since Effect refreshes a lock before every reply. */
  due(asked: ReadonlySet<string>, nowMs: number): ReadonlyArray<string> {
    for (const shard of asked) this.#acquiredAtMs.delete(shard)
    if (nowMs < this.#refreshedAtMs + this.#leaseMs / 10) return []
    this.#refreshedAtMs = nowMs
    for (const [shard, atMs] of this.#acquiredAtMs) if (nowMs > atMs + this.#leaseMs) this.#acquiredAtMs.delete(shard)
    return Array.from(this.#acquiredAtMs.keys())
  }

  /** A refresh has failed, so the next one must take the locks along. */
  failed(): void {
    this.#refreshedAtMs = -Infinity
  }
}

const { refail } = ClusterError.PersistenceError

const make = Effect.gen(function* () {
  const config = yield* ShardingConfig.ShardingConfig
  const [group, process, clock] = [yield* Shards.client, yield* ThisProcess, yield* Clock.Clock]
  const leaseMs = yield* leaseMsOf("shardLockExpiration", config.shardLockExpiration)

  const tokens = new Map<string, number>()
  const recent = new RecentLocks(leaseMs)
  let calls = 0

  const acquire = Effect.fnUntraced(function* (address: string, shards: ReadonlyArray<string>) {
    const { granted } = yield* group.Acquire({ holder: { address, process }, shards, leaseMs, call: ++calls })
    for (const { fencingToken, shard } of granted) {
      tokens.set(shard, fencingToken)
      recent.add(shard, monotonicMs(clock))
    }
    return granted.map(({ shard }) => shard)
  })

  const refresh = Effect.fnUntraced(function* (address: string, asked: ReadonlySet<string>) {
    const shards = [...asked, ...recent.due(asked, monotonicMs(clock))]
    const kept = yield* Effect.onError(
      group.Refresh({ holder: { address, process }, shards, leaseMs, listedMs: leaseMs }),
      () => Effect.sync(() => recent.failed()),
    )
    return kept.filter((shard) => asked.has(shard))
  })

  const release = (address: string, shard: string | null) =>
    refail(Effect.suspend(() => group.Release({ holder: { address, process }, shard, call: ++calls })))

  const storage = RunnerStorage.makeEncoded({
    getRunners: refail(Effect.map(group.Runners(), (runners) => [...runners])),
    register: (address, json, isHealthy) => refail(group.Register({ address, json, isHealthy, listedMs: leaseMs })),
    unregister: (address) => refail(group.Unregister({ address })),
    setRunnerHealth: (address, isHealthy) => refail(group.SetHealth({ address, isHealthy })),
    acquire: (address, shards) => refail(acquire(address, shards)),
    refresh: (address, shards) => refail(refresh(address, new Set(shards))),
    release,
    releaseAll: (address) => release(address, null),
  })
  return Context.make(RunnerStorage.RunnerStorage, storage).pipe(
    Context.add(FencingTokens, { of: (shard) => Effect.sync(() => tokens.get(shard.toString()) ?? 0) }),
  )
})

/**
 * Keeps runners and the locks of their shards in the group. A shard has one holder at a time. The lease of a lock is
 * `shardLockExpiration`.
 */
export const layer: Layer.Layer<
  RunnerStorage.RunnerStorage | FencingTokens,
  never,
  ReplicatedClient | ShardingConfig.ShardingConfig
> = Layer.provide(Layer.effectContext(make), ThisProcess.layer)
