import { describe, expect, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer, Logger, Metric, References, Schema } from "effect"
import {
  CircuitBreaker,
  KeyValueStore,
  Persistable,
  PersistedCache,
  Persistence,
  RateLimiter,
} from "effect/persistence"
import * as Synod from "../../src/effect/mod.ts"
import { Rejected, ReplicatedClient } from "../../src/replicated/mod.ts"
import { Circuits } from "../../src/services/stores/circuitBreaker.ts"
import { RateLimits } from "../../src/services/stores/rateLimiter.ts"
import { spawn } from "../../src/testing/builtin/stores/Process.ts"
import { TestCluster } from "../../src/testing/cluster/TestCluster.ts"
import { replicaOn, self, world } from "../replicated/fixture.ts"
import { alone } from "./alone.ts"
import { inGroup, open } from "./group.ts"

const all = { concurrency: "unbounded" } as const

describe("RateLimiterStore", () => {
  const limiter = open(RateLimiter.RateLimiter, Layer.provide(RateLimiter.layer, Synod.RateLimiterStore.layer))
  const hourly = { key: "k", limit: 20, window: "1 hour" } as const

  it.effect(
    "admits exactly its limit while the leader dies, and no more after a restart",
    inGroup(function* (group) {
      const { consume } = yield* limiter
      const calls = yield* Effect.forkChild(
        Effect.replicateEffect(Effect.isSuccess(consume(hourly)), 50, { concurrency: 5 }),
      )
      yield* consume({ ...hourly, key: "other" })
      yield* group.killLeader
      expect((yield* Fiber.join(calls)).filter(Boolean)).toHaveLength(20)
      yield* group.restartAll
      expect((yield* Effect.flip(consume(hourly))).reason._tag).toBe("RateLimitExceeded")
    }),
  )

  it.effect(
    "takes an infinite limit and an infinite window",
    inGroup(function* () {
      const { consume } = yield* limiter
      for (const algorithm of ["fixed-window", "token-bucket"] as const) {
        const twice = (options: object) =>
          Effect.replicateEffect(Effect.isSuccess(consume({ ...hourly, algorithm, ...options })), 2)
        expect(yield* twice({ limit: Infinity })).toEqual([true, true])
        expect(yield* twice({ key: "once", limit: 1, window: Duration.infinity })).toEqual([true, false])
        expect(yield* consume({ ...hourly, algorithm, limit: Infinity })).toMatchObject({ remaining: Infinity })
      }
    }),
  )

  it.effect(
    "refuses tokens that are no finite number, as a defect",
    alone(function* () {
      const { consume } = yield* limiter
      for (const tokens of [NaN, Infinity]) {
        const refusal = yield* Effect.catchDefect(consume({ ...hourly, tokens, onExceeded: "delay" }), Effect.succeed)
        expect(String(refusal)).toMatch(/Expected a finite number\s+at \["tokens"\]/)
      }
    }),
  )

  it.effect(
    "fails with Effect's error for stores while the group is down",
    inGroup(function* (group) {
      yield* group.killAll
      const { reason } = yield* Effect.flip((yield* limiter).consume(hourly))
      expect(reason).toMatchObject({ _tag: "RateLimitStoreError", message: expect.stringContaining("try again later") })
    }),
  )
})

describe("CircuitBreakerStore", () => {
  it.effect(
    "lets one process probe for as long as it lives, and then another",
    inGroup(function* () {
      const layer = CircuitBreaker.layer({ tripPolicy: CircuitBreaker.consecutive(1), openDuration: 100 }).pipe(
        Layer.provide(Synod.CircuitBreakerStore.layer({ probeLease: 500 })),
      )
      const [first, second] = [yield* spawn(layer), yield* spawn(layer)]
      const call = (effect: Effect.Effect<string, string>) =>
        CircuitBreaker.CircuitBreaker.use(({ execute }) => execute(effect, { key: "k" })).pipe(
          Effect.catch((error) => Effect.succeed(typeof error === "string" ? error : error.reason._tag)),
        )
      const other = second.run(call(Effect.succeed("done")))
      yield* first.run(call(Effect.fail("down")))
      expect(yield* other).toBe("CircuitOpen")
      yield* Effect.forkChild(first.run(Effect.delay(call(Effect.never), 100)))
      expect(yield* Effect.delay(other, 2000)).toBe("CircuitHalfOpen")
      yield* first.kill
      expect(yield* Effect.delay(other, 501)).toBe("done")
    }),
  )
})

world("A probe that has lost its lease is logged and counted, but not one that gave it back", (log) => {
  const logged: Array<unknown> = []
  const counted = Metric.snapshot.pipe(
    Effect.map((all) => all.find(({ id }) => id === "synod_circuit_lost_leases_total")?.state),
  )
  return Effect.gen(function* () {
    const replica = yield* replicaOn(log, { services: [Circuits] })
    const circuits = yield* Effect.provide(
      Circuits.client,
      yield* Layer.build(ReplicatedClient.layerMemory({ [self]: replica })),
    )
    const used = { key: "k", idleMs: 60_000, leaseMs: 100 }
    const finish = Effect.fnUntraced(function* (outcome: "Failure" | "Ignored") {
      const admitted = yield* circuits.Admit(used)
      if (admitted._tag === "Refused") return yield* Effect.die(admitted)
      yield* circuits.Record({ ...used, ...admitted, outcome, policy: CircuitBreaker.consecutive(1), openMs: 0 })
    })
    yield* Effect.forEach(["Failure", "Ignored", "Ignored"] as const, finish)
    yield* circuits.Admit(used)
    expect([logged, yield* counted]).toEqual([[], undefined])
    yield* Effect.delay(circuits.Admit(used), 100)
    expect(logged).toEqual([[expect.stringContaining(`circuit "k" has lost its lease`)]])
    expect(yield* counted).toMatchObject({ count: 1 })
  }).pipe(
    Effect.provideService(References.MinimumLogLevel, "Warn"),
    Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(message))])),
    Effect.provideService(Metric.MetricRegistry, new Map()),
  )
})

describe("KeyValueStore", () => {
  const opened = open(KeyValueStore.KeyValueStore, Synod.KeyValueStore.layer)

  it.effect(
    "keeps texts and bytes apart, through a restart",
    inGroup(function* (group) {
      const store = yield* opened
      yield* store.set("", "abcd")
      yield* store.set("bytes", Uint8Array.of(0, 255))
      yield* group.restartAll
      expect(yield* store.getUint8Array("")).toEqual(new TextEncoder().encode("abcd"))
      expect(yield* store.modifyUint8Array("bytes", (bytes) => bytes.toReversed())).toEqual(Uint8Array.of(255, 0))
      expect(yield* store.modify("missing", () => "x")).toBeUndefined()
      yield* store.remove("")
      expect(yield* store.keys).toEqual(["bytes"])
    }),
  )

  it.effect(
    "loses no update of concurrent callers while the leader dies",
    inGroup(function* (group) {
      const store = yield* opened
      yield* store.set("k", "")
      yield* Effect.all(
        [Effect.replicateEffect(store.modify("k", (text) => `${text}x`), 10, all), group.killLeader],
        all,
      )
      expect(yield* store.get("k")).toBe("x".repeat(10))
    }),
  )

  it.effect(
    "clears a prefix with more keys than one call sweeps",
    inGroup(function* () {
      const store = yield* opened
      yield* Effect.forEach(
        ["a", "c", ...Array.from({ length: 1001 }, (_, n) => `b${n}`)],
        (key) => store.set(key, ""),
        all,
      )
      yield* store.clearPrefix("b")
      expect(yield* store.size).toBe(2)
    }),
  )

  it.effect(
    "lists its keys in answers of bounded count and length",
    alone(function* () {
      const client = yield* ReplicatedClient
      const lengths: Array<number> = []
      const query: typeof client.query = (...asked) =>
        Effect.tap(client.query(...asked), (answer) => Effect.sync(() => lengths.push(JSON.stringify(answer).length)))
      const store = yield* Effect.provideService(opened, ReplicatedClient, { ...client, query })
      const long = Array.from("abcdef", (letter) => letter.repeat(1e6))
      const keys = ["", ...Array.from({ length: 1001 }, (_, n) => `${1000 + n}`), ...long]
      yield* Effect.forEach(keys, (key) => store.set(key, ""), all)
      expect((yield* store.keys).join() === keys.join()).toBe(true)
      expect(lengths.map((length) => Math.round(length / 1e6))).toEqual([0, 4, 2])
    }),
  )

  it.effect(
    "modifies any value that it can set, and names the limit to a longer one",
    alone(function* () {
      const store = yield* opened
      yield* store.set("k", "a".repeat(1e6))
      yield* store.modify("k", (text) => text.toUpperCase())
      for (const write of [store.set("k", "b".repeat(2e6)), store.modify("k", (text) => text + text)]) {
        expect((yield* Effect.flip(write)).message).toContain("at most 1048576")
      }
      expect((yield* store.get("k")) === "A".repeat(1e6)).toBe(true)
    }),
  )

  it.effect(
    "lists and modifies while some node knows only the older procedures",
    alone(function* () {
      const client = yield* ReplicatedClient
      const lack = (procedure: string) =>
        Effect.fail(
          new Rejected({
            service: "EffectValues",
            procedure,
            code: "NoProcedure",
            problem: `it has no procedure "${procedure}"`,
          }),
        )
      const store = yield* Effect.provideService(opened, ReplicatedClient, {
        ...client,
        call: (asked) => asked.procedure === "Replace" ? lack("Replace") : client.call(asked),
        query: (asked, how) => asked.procedure === "Page" ? lack("Page") : client.query(asked, how),
      })
      yield* store.set("k", "a")
      yield* store.modify("k", (text) => `${text}b`)
      expect([yield* store.keys, yield* store.get("k")]).toEqual([["k"], "ab"])
    }),
  )

  it.effect(
    "shares a persisted cache between processes until its entry expires",
    inGroup(function* () {
      class Price extends Persistable.Class()("Price", { success: Schema.Int, primaryKey: () => "price" }) {}
      let lookups = 0
      const price = PersistedCache.make((_: Price) => Effect.sync(() => ++lookups), {
        storeId: "s",
        timeToLive: () => 1000,
      }).pipe(
        Effect.flatMap((cache) => cache.get(new Price())),
        Effect.provide(Layer.provide(Persistence.layerKvs, Synod.KeyValueStore.layer)),
      )
      expect([yield* price, yield* price, yield* Effect.delay(price, 1000)]).toEqual([1, 1, 2])
    }),
  )
})

describe("The three stores together", () => {
  const stores = Layer.mergeAll(
    Layer.provide(RateLimiter.layer, Synod.RateLimiterStore.layer),
    Synod.CircuitBreakerStore.layer(),
    Synod.KeyValueStore.layer,
  )
  const take = (key: string, window: Duration.Input, algorithm?: "token-bucket") =>
    RateLimiter.RateLimiter.use(({ consume }) => Effect.isSuccess(consume({ key, limit: 1, window, algorithm })))
  const trip = Effect.fnUntraced(function* (key: string, openFor: Duration.Duration) {
    const { admit, record } = yield* CircuitBreaker.CircuitBreakerStore
    const { generation } = yield* Effect.scoped(admit(key))
    yield* record({ key, generation, openFor, outcome: "Failure", tripPolicy: CircuitBreaker.consecutive(1) })
  })
  const passes = (key: string) =>
    CircuitBreaker.CircuitBreakerStore.use(({ admit }) => Effect.isSuccess(Effect.scoped(admit(key))))

  it.effect("end windows and open periods while all nodes are down, but not the lease of a probe", () =>
    Effect.gen(function* () {
      const [cluster, limiter] = [yield* TestCluster, yield* RateLimiter.RateLimiter]
      const [minute, asked] = [Duration.minutes(1), { key: "k", tokens: 1 }]
      yield* Effect.all([take("k", minute), take("k", minute, "token-bucket"), trip("k", minute)])
      yield* limiter.adaptiveFeedback({ ...asked, epoch: 0, status: 429, retryAfter: minute })
      yield* Effect.andThen(trip("probed", Duration.zero), passes("probed"))
      const tryAll = Effect.all([
        take("k", minute),
        take("k", minute, "token-bucket"),
        Effect.map(
          limiter.adaptiveConsume({ ...asked, fallbackLimit: 1, fallbackWindow: minute }),
          ({ delay }) => Duration.isZero(delay),
        ),
        passes("k"),
        passes("probed"),
      ])
      expect(yield* tryAll).toEqual([false, false, false, false, false])
      yield* Effect.forEach(cluster.nodes, cluster.crash)
      yield* Effect.sleep(minute)
      yield* Effect.forEach(cluster.nodes, cluster.restart, all)
      expect(yield* tryAll).toEqual([true, true, true, true, false])
    }).pipe(Effect.provide(Layer.provideMerge(stores, TestCluster.layer({ services: Synod.services })))))

  const fills = {
    "rate limits": [
      (key: string) => take(key, Infinity),
      Effect.flatMap(RateLimits.client, ({ Sweep }) => Sweep({ prefix: "" })),
    ],
    circuits: [
      (key: string) => trip(key, Duration.infinity),
      Effect.flatMap(Circuits.client, ({ Sweep }) => Sweep({ prefix: "" })),
    ],
    values: [
      (key: string) => KeyValueStore.KeyValueStore.use(({ set }) => set(key, "")),
      KeyValueStore.KeyValueStore.use(({ clear }) => clear),
    ],
  } as const
  for (const [name, [add, empty]] of Object.entries(fills)) {
    it.effect(
      `can be emptied when ${name} that never expire have filled a node`,
      alone(function* () {
        yield* Effect.provide(
          Effect.gen(function* () {
            const { set } = yield* KeyValueStore.KeyValueStore
            const hasRoom = Effect.delay(Effect.isSuccess(set("small", "")), "21 seconds")
            yield* add("a".repeat(120_000))
            expect(yield* hasRoom).toBe(false)
            yield* empty
            expect(yield* hasRoom).toBe(true)
          }),
          stores,
        )
      }, { mostBytes: 100_000 }),
    )
  }
})
