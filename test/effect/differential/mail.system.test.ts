/** Queues, messages and runners: the same calls get the same answers from Effect's own stores and from ours. */
import { describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, type Scope } from "effect"
import { MessageStorage, RunnerStorage, ShardingConfig, SqlMessageStorage, SqlRunnerStorage } from "effect/cluster"
import { Digest } from "effect/crypto"
import { PersistedQueue } from "effect/persistence"
import { TestClock } from "effect/testing"
import * as Synod from "../../../src/effect/mod.ts"
import type { ReplicatedClient } from "../../../src/replicated/mod.ts"
import { blocks } from "../../support/seeds.ts"
import { inGroup, open } from "../group.ts"
import { messagesScript } from "./mail/messages.ts"
import { queueScript } from "./mail/queue.ts"
import { runnersScript, shardLockExpiration } from "./mail/runners.ts"
import type { Pass } from "./mail/Script.ts"
import * as Sqlite from "./mail/sqlite.ts"

const config = ShardingConfig.layer({ shardLockExpiration })
const sql = Layer.mergeAll(Sqlite.layer, Digest.layerWebCrypto, config)

/** The SQL store of queues hands a job through several fibers, and the clock must not run ahead of them. */
const settle = Effect.replicateEffect(Effect.yieldNow, 10, { discard: true })
const adjust: Pass = (ms) => Effect.all([settle, TestClock.adjust(ms), settle], { discard: true })

/** Compares the answers of a script on one of Effect's stores and on ours. */
const compare = <Store, E>(
  name: string,
  script: (seed: number, pass: Pass) => Effect.Effect<ReadonlyArray<string>, unknown, Store | Scope.Scope>,
  theirs: Layer.Layer<Store, E>,
  ours: Layer.Layer<Store, never, ReplicatedClient>,
  seeds = 2,
) =>
  it.effect.each(blocks(1, seeds).flat())(`${name}, seed %i`, (seed) =>
    Effect.gen(function* () {
      const expected = yield* Effect.provide(script(seed, adjust), theirs)
      let actual: ReadonlyArray<string> = []
      yield* inGroup(function* () {
        actual = yield* Effect.provide(script(seed, Effect.sleep), ours)
      }, seed)()
      expect(actual).toEqual(expected)
    }))

describe("A queue", () => {
  const ours = Synod.PersistedQueueStore.layer()
  const onSql = Layer.provide(PersistedQueue.layerStoreSql({ pollInterval: 10 }), sql)
  compare("is like one on SQL", (seed, pass) => queueScript(seed, pass, true), onSql, ours)
  const inMemory = PersistedQueue.layerStoreMemory
  compare("is like one in memory, but for the order", (seed, pass) => queueScript(seed, pass, false), inMemory, ours)
})

describe("The storage of messages", () => {
  const ours = Synod.MessageStorage.layer
  const onSql = Layer.provide(SqlMessageStorage.layer, sql)
  compare("is like one on SQL", (seed, pass) => messagesScript(seed, pass, true), onSql, ours, 5)
  const inMemory = Layer.provide(MessageStorage.layerMemory, config)
  compare("is like one in memory, without streams", (seed, pass) => messagesScript(seed, pass, false), inMemory, ours)
})

describe("The storage of runners", () => {
  type Storage = RunnerStorage.RunnerStorage["Service"]
  const Storages = Context.Service<readonly [Storage, Storage]>("Storages")
  const two = <Also, E, R>(layer: Layer.Layer<RunnerStorage.RunnerStorage | Also, E, R>) => {
    const one = open(RunnerStorage.RunnerStorage, Layer.orDie(layer))
    return Layer.effect(Storages, Effect.all([one, one]))
  }
  compare(
    "is like one on SQL",
    (seed, pass) => Storages.use(([a, b]) => runnersScript(seed, pass, a, b)),
    Layer.provide(two(SqlRunnerStorage.layer), sql),
    Layer.provide(two(Synod.RunnerStorage.layer), config),
  )
})
