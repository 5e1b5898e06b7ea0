import { describe, expect, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer, Random, Result, Schema } from "effect"
import {
  CircuitBreaker,
  KeyValueStore,
  Persistable,
  PersistedCache,
  Persistence,
  RateLimiter,
} from "effect/persistence"
import { oneOf } from "../../src/testing/campaign/chance.ts"
import { spawn } from "../../src/effect/simulation/Process.ts"
import * as Synod from "../../src/effect/mod.ts"
import { blocks } from "../support/seeds.ts"
import { inGroup, open } from "./group.ts"

const all = { concurrency: "unbounded" } as const
const seeds = blocks(1, 2).flat()

/** An answer as text, with its fractions of a millisecond rounded. */
const shown = (answer: unknown): string =>
  JSON.stringify(answer, (_, part) => {
    const ms = part?._id === "Duration" ? part.millis ?? Number(part.nanos) / 1e6 : part
    return typeof ms === "number" ? ms.toFixed(2) : part
  })

describe("RateLimiterStore", () => {
  const limiter = open(RateLimiter.RateLimiter, Layer.provide(RateLimiter.layer, Synod.RateLimiterStore.layer))
  const hourly = { key: "k", limit: 20, window: "1 hour" } as const

  for (const seed of seeds) {
    it.effect(
      `answers random calls like Effect's store in memory: seed ${seed}`,
      inGroup(function* () {
        const ours = yield* open(RateLimiter.RateLimiterStore, Synod.RateLimiterStore.layer)
        const theirs = yield* open(RateLimiter.RateLimiterStore, RateLimiter.layerStoreMemory)
        const phases = new Set<string>()
        for (let step = 0; step < 80; step++) {
          const asked = { key: "k", tokens: yield* oneOf(0, 0.5, 1, 1, 3), refillRate: Duration.millis(62.5) }
          const [isCapped, status] = [yield* oneOf(true, true, false), yield* oneOf(200, 200, 200, 429)]
          const use = Effect.fnUntraced(function* (store: typeof ours) {
            const paced = yield* store.adaptiveConsume({
              ...asked,
              fallbackLimit: 4,
              fallbackWindow: Duration.seconds(1),
            })
            yield* store.adaptiveFeedback({ ...asked, epoch: paced.epoch, status, retryAfter: Duration.millis(91) })
            phases.add(paced.phase)
            return shown([
              paced,
              yield* store.fixedWindow({ ...asked, limit: isCapped ? 4 : undefined }),
              yield* store.tokenBucket({ ...asked, limit: 4, allowOverflow: !isCapped }),
            ])
          })
          expect(yield* use(ours), `step ${step}`).toBe(yield* use(theirs))
          yield* Effect.sleep(yield* oneOf(0, 10, 70, 300))
        }
        expect([...phases]).toContain("learned")
      }, seed),
    )
  }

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
  for (const seed of seeds) {
    it.effect(
      `answers random calls like Effect's store in memory: seed ${seed}`,
      inGroup(function* () {
        const options = { idleTimeToLive: 450 }
        const tripPolicy = seed % 2 === 0
          ? CircuitBreaker.consecutive(2)
          : CircuitBreaker.rate({ size: 4, minimumCalls: 2 })
        const play = Effect.fnUntraced(function* (store: CircuitBreaker.CircuitBreakerStore["Service"]) {
          const [seen, running]: [Array<unknown>, Array<number>] = [[], []]
          for (let step = 0; step < 150; step++) {
            const generation = (yield* Random.nextBoolean) ? running.shift() : undefined
            const outcome = yield* oneOf<"Success" | "Failure" | "Ignored">("Success", "Failure", "Failure", "Ignored")
            if (generation === undefined) {
              const admitted = yield* Effect.result(Effect.scoped(store.admit("k")))
              if (Result.isSuccess(admitted)) running.push(admitted.success.generation)
              seen.push(
                Result.isSuccess(admitted) ? { ...admitted.success, generation: 0 } : shown(admitted.failure.reason),
              )
            } else {seen.push(
                yield* store.record({ key: "k", generation, outcome, tripPolicy, openFor: Duration.millis(80) }),
              )}
            yield* Effect.sleep(yield* oneOf(0, 0, 10, 10, 50, 50, 50, 500))
            seen.push(shown(yield* store.state("k")))
          }
          return seen
        }, Random.withSeed(seed))
        const ours = yield* play(
          yield* open(CircuitBreaker.CircuitBreakerStore, Synod.CircuitBreakerStore.layer(options)),
        )
        expect(ours).toEqual(
          yield* play(yield* open(CircuitBreaker.CircuitBreakerStore, CircuitBreaker.layerStoreMemory(options))),
        )
        expect(ours).toContainEqual(expect.objectContaining({ probe: true }))
      }, seed),
    )
  }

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
