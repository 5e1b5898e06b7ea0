import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { freePorts } from "../../../src/testing/chaos/freePorts.ts"

it.live("runs with the same seed choose different ports, so they can run side by side", () =>
  Effect.gen(function* () {
    const firsts = yield* Effect.replicateEffect(Random.withSeed(freePorts(6), 1), 5)
    expect(new Set(firsts).size).toBeGreaterThan(1)
  }))
