import { describe, expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { draw, isNeverLive, refusal } from "../../../src/testing/chaos/draw.ts"
import { classOf } from "../../../src/testing/faults/Fault.ts"
import type { Fault } from "../../../src/testing/faults/mod.ts"

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
const drawn = (seed: number) => Random.withSeed(draw([a, b, c], 60_000), seed)

describe("The faults of a live cluster", () => {
  it.effect("are of possible kinds, and only one node loses or damages its disk", () =>
    Effect.gen(function* () {
      const tags = new Set<string>()
      for (let seed = 0; seed < 200; seed++) {
        const { faulty, strikes } = yield* drawn(seed)
        for (const { atMs, fault, forMs = Infinity } of strikes) {
          tags.add(fault._tag)
          expect([seed, refusal(fault)]).toEqual([seed, undefined])
          expect(atMs + forMs).toBeLessThanOrEqual(60_000)
          const losesDisk = fault._tag === "DamageRecord" || fault._tag === "LoseRecord" ||
            (fault._tag === "Crash" && fault.disk === "lost")
          if (losesDisk) expect([seed, faulty]).toEqual([seed, [fault.node]])
        }
      }
      const wanted: ReadonlyArray<Fault.Fault["_tag"]> = [
        ...["Clog", "Crash", "Cut", "DamageRecord", "Disturb", "FailSync", "FullDisk", "LoseRecord"] as const,
        ...["OmitReceives", "OmitSends", "Partition", "Pause", "ReadOnlyDisk"] as const,
      ]
      expect([...tags].sort()).toEqual(wanted)
    }))

  it.effect("pause some nodes, and starve others", () =>
    Effect.gen(function* () {
      const strikes = (yield* Effect.forEach([0, 1, 2, 3, 4, 5, 6, 7], drawn)).flatMap(({ strikes }) => strikes)
      const areStarved = strikes.flatMap(({ fault }) => fault._tag === "Pause" ? [fault.starved !== undefined] : [])
      expect(new Set(areStarved)).toEqual(new Set([true, false]))
    }))

  it.effect("name no link if there is only one node", () =>
    Effect.map(Random.withSeed(draw([a], 600_000), 1), ({ strikes }) => {
      expect(strikes.filter(({ fault }) => "from" in fault)).toEqual([])
    }))

  it.effect("are only those that the protocol claims to bear", () =>
    Effect.gen(function* () {
      const claims = { bears: ["crash"], disksThatMayBeLost: () => 0 } as const
      const { faulty, strikes } = yield* Random.withSeed(draw([a, b, c], 600_000, 0, claims), 1)
      expect(faulty).toEqual([])
      expect(new Set(strikes.map(({ fault }) => classOf(fault._tag)))).toEqual(new Set(["crash"]))
      expect(strikes.filter(({ fault }) => fault._tag === "Crash" && fault.disk === "lost")).toEqual([])
    }))

  it.effect("stop for ten seconds after each minute, and go on at another pace", () =>
    Effect.gen(function* () {
      const { strikes } = yield* Random.withSeed(draw([a, b, c], 1_800_000), 198992307)
      expect(strikes.filter(({ atMs, forMs = Infinity }) => atMs % 70_000 + forMs > 60_000)).toEqual([])
      const counts = Array.from(Map.groupBy(strikes, ({ atMs }) => Math.floor(atMs / 70_000)).values(), (all) =>
        all.length)
      expect(counts).toHaveLength(26)
      expect(Math.max(...counts)).toBeGreaterThan(3 * Math.min(...counts))
    }))

  it.effect("are the same for the same seed", () =>
    Effect.gen(function* () {
      expect(yield* drawn(7)).toEqual(yield* drawn(7))
      expect(yield* drawn(7)).not.toEqual(yield* drawn(8))
    }))

  it.each<Fault.Fault>([
    { _tag: "Drift", node: a, rate: 2 },
    { _tag: "Jump", node: a, ms: 1000 },
    { _tag: "SlowDisk", node: a, syncMs: 10 },
    { _tag: "TearWrite", node: a },
    { _tag: "SkipWrites", node: a, likelihood: 1 },
  ])("refuses $_tag, which cannot be injected from outside", (fault) => {
    expect(isNeverLive(fault._tag)).toBe(true)
    expect(refusal(fault)).toMatchObject({ _tag: "NotLive", fault })
    expect(refusal(fault)?.message).toMatch(/^a live cluster cannot have ".+": .+;.* simulate it/)
  })

  it.each<readonly [Fault.Fault, string]>([
    [{ _tag: "OmitSends", node: a, likelihood: 0.5 }, "use likelihood 1"],
    [{ _tag: "Twin", node: a, seenBy: "all" }, "name the peers that see the twin"],
    [
      { _tag: "Disturb", directions: "all", minDelayMs: 0, maxDelayMs: 9, loss: 0.1, duplication: 0, reordering: 0 },
      "use only delays",
    ],
  ])("refuses what TCP never does, and says what is possible: %o", (fault, cure) => {
    expect(refusal(fault)?.message).toContain(cure)
  })
})
