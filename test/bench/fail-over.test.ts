import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { logs } from "../../bench/protocols.ts"
import { simulatedGaps } from "../../bench/fail-over/simulated.ts"

describe.each(logs)("time without commits: $name", ({ protocol }) => {
  it.effect("a killed leader is replaced after an election timeout", () =>
    Effect.gen(function* () {
      const gapsMs = yield* simulatedGaps(protocol, "kill", 2)
      expect(gapsMs).toHaveLength(2)
      // The last heartbeat may be 100 ms old.
      expect(Math.min(...gapsMs)).toBeGreaterThanOrEqual(400)
      expect(Math.max(...gapsMs)).toBeLessThanOrEqual(1_100)
    }))

  it.effect("a leader that stops hands over within a few round trips", () =>
    Effect.gen(function* () {
      const gapsMs = yield* simulatedGaps(protocol, "stop", 2)
      expect(gapsMs).toHaveLength(2)
      expect(Math.max(...gapsMs)).toBeLessThanOrEqual(10)
    }))
})
