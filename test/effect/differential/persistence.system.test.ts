/** The rate limiter, the circuit breaker and the key-value store, beside Effect's own stores in memory. */
import { expect, it } from "@effect/vitest"
import { Effect, type Layer, Random } from "effect"
import { CircuitBreaker, KeyValueStore, RateLimiter } from "effect/persistence"
import * as Synod from "../../../src/effect/mod.ts"
import * as ClusterVersion from "../../../src/replicated/machine/log/ClusterVersion.ts"
import type { ReplicatedClient } from "../../../src/replicated/mod.ts"
import { blocks } from "../../support/seeds.ts"
import { alone } from "../alone.ts"
import { playCircuitBreaker, playKeyValueStore, playRateLimiter } from "./persistence.ts"

/** Every play must show all of `reached`. Odd seeds run under the rules of a group that is being upgraded. */
const compare = <Store>(
  name: string,
  play: Effect.Effect<ReadonlyArray<string>, never, Store>,
  ours: Layer.Layer<Store, never, ReplicatedClient>,
  theirs: Layer.Layer<Store>,
  reached: ReadonlyArray<string>,
) => {
  for (const seed of blocks(1, 6).flat()) {
    it.effect(
      `${name} answers random calls like Effect's store: seed ${seed}`,
      alone(function* () {
        const seeded = Random.withSeed(play, seed)
        const expected = yield* Effect.provide(seeded, theirs)
        const lines = yield* Effect.provide(seeded, ours)
        const step = lines.findIndex((line, step) => line !== expected[step])
        expect(step, `\nours:   ${lines[step]}\ntheirs: ${expected[step]}\n`).toBe(-1)
        expect(reached.filter((part) => !expected.some((line) => line.includes(part)))).toEqual([])
      }, { seed, rules: seed % 2 === 0 ? ClusterVersion.latest : ClusterVersion.assumed }),
    )
  }
}

compare("RateLimiterStore", playRateLimiter, Synod.RateLimiterStore.layer, RateLimiter.layerStoreMemory, [
  "RateLimitExceeded",
  `"phase":"learned"`,
])

compare(
  "CircuitBreakerStore",
  playCircuitBreaker,
  Synod.CircuitBreakerStore.layer({ idleTimeToLive: 450 }),
  CircuitBreaker.layerStoreMemory({ idleTimeToLive: 450 }),
  ["CircuitOpen", `"probe":true`],
)

compare("KeyValueStore", playKeyValueStore, Synod.KeyValueStore.layer, KeyValueStore.layerMemory, ["clearPrefix"])
