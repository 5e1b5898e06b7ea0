/** Checks the time that a cluster has to recover, which is longer on an overloaded computer. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { waitUntil } from "../../../src/testing/chaos/Load.ts"
import { live } from "../../support/seeds.ts"

/**
 * Waits for a leader that appears after `readyMs`, on a computer that is overloaded until `overloadMs`. Returns what is
 * lacking, and when.
 */
const waited = (readyMs: number, overloadMs: number) =>
  live(
    Effect.gen(function* () {
      const clock = yield* Clock.Clock
      const nowMs = () => clock.currentTimeMillisUnsafe()
      const lacking = Effect.sync(() => nowMs() < readyMs ? ["a leader"] : [])
      const limits = { withinMs: 30_000, maxMs: 300_000, overloadedMs: () => Math.min(nowMs(), overloadMs) }
      return [yield* waitUntil(lacking, limits), nowMs()] as const
    }),
    1,
  )

describe("Waiting for a cluster to recover", () => {
  it.effect("ends once it has recovered", () =>
    Effect.gen(function* () {
      expect(yield* waited(2000, 0)).toEqual([[], 2000])
    }))

  it.effect("returns what is lacking after 30 seconds", () =>
    Effect.gen(function* () {
      const [lacks, afterMs] = yield* waited(40_000, 0)
      expect(lacks).toEqual(["a leader"])
      expect(afterMs).toBeLessThan(31_000)
    }))

  it.effect("does not count time in which the processor was overloaded", () =>
    Effect.gen(function* () {
      expect(yield* waited(40_000, 20_000)).toEqual([[], 40_000])
    }))

  it.effect("ends after 5 minutes, even if the processor is overloaded all the time", () =>
    Effect.gen(function* () {
      const [lacks, afterMs] = yield* waited(Infinity, Infinity)
      expect(lacks).toEqual(["a leader"])
      expect(afterMs).toBeLessThan(301_000)
    }))
})
