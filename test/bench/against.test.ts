import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"
import { compare, maxRounds, verdictOf } from "../../bench/against/ratio.ts"
import type { Figures } from "../../bench/against/round.ts"
import { repeatRounds } from "../../bench/against/rounds.ts"
import { ofPuts, sectionOf } from "../../bench/against/section.ts"
import { inTurn, type Side } from "../../bench/against/Sides.ts"
import { Effort } from "../../bench/harness/Effort.ts"
import { Progress } from "../../bench/harness/Progress.ts"
import { Section } from "../../src/testing/compare/report/Report.ts"

/** Rounds in which the tree has these multiples of the commit's figure. */
const roundsOf = (...ratios: ReadonlyArray<number>) => ratios.map((ratio) => ({ tree: 100 * ratio, commit: 100 }))

describe("the ratio of two sides", () => {
  it("is that of their geometric means", () => {
    const { commit, ratio, tree } = compare([{ tree: 2, commit: 4 }, { tree: 8, commit: 64 }])
    expect([tree, commit, ratio]).toEqual([4, 16, 0.25].map((figure) => expect.closeTo(figure)))
  })

  it("has the 99 % interval of Student's t as its spread", () => {
    // The logarithms have a mean of 0.3 and a standard error of 0.0707, and t is 4.604 for five of them.
    const { spread } = compare(roundsOf(...[0.1, 0.2, 0.3, 0.4, 0.5].map(Math.exp)))
    expect(spread).toEqual({ from: expect.closeTo(Math.exp(-0.0256), 3), to: expect.closeTo(Math.exp(0.6256), 3) })
  })

  it("has a spread for as many rounds as a run may have", () => {
    expect(compare(roundsOf(...new Array<number>(maxRounds).fill(1))).spread).toEqual({ from: 1, to: 1 })
  })

  it("is not blurred by a machine that slows both sides", () => {
    const rounds = [1000, 300, 700].map((commit, round) => ({ commit, tree: commit * (0.9 + round / 1000) }))
    expect(verdictOf(compare(rounds), "higher")).toBe("WORSE")
  })

  it.each(
    [
      [[0.72, 0.74, 0.73, 0.71], "higher", "WORSE"],
      [[0.72, 0.74, 0.73, 0.71], "lower", "BETTER"],
      [[1.32, 1.34, 1.33, 1.31], "higher", "BETTER"],
      [[1.32, 1.34, 1.33, 1.31], "lower", "WORSE"],
      [[0.6, 1.1, 0.7, 0.9], "higher", "within noise"],
      [[1, 1, 1], "lower", "within noise"],
      [[0.5], "higher", "noise unknown"],
    ] as const,
  )("of %j, where %s is better, is %s", (ratios, better, verdict) => {
    expect(verdictOf(compare(roundsOf(...ratios)), better)).toBe(verdict)
  })
})

describe("the table of a comparison", () => {
  const figures = (factor: number): Figures => ({
    alone: { putsPerSecond: 1 * factor, cpuMicros: 3 * factor, followerMicros: 99, memoryMiB: 99 },
    cold: { putsPerSecond: 9 * factor, cpuMicros: 99, followerMicros: 99, memoryMiB: 99 },
    busy: { putsPerSecond: 2 * factor, cpuMicros: 4 * factor, followerMicros: 10 * factor, memoryMiB: 6 * factor },
    idleMiB: 5 * factor,
    serveMs: 7 * factor,
    getMs: 8 * factor,
  })
  const round = { tree: figures(2), commit: figures(1) }

  it("calls more puts better, and more of anything else worse", () => {
    const { rows } = sectionOf("abc", ofPuts, [round, round]).table
    const row = (name: string, commit: number, better: string, verdict: string) => [
      expect.stringContaining(name),
      better,
      ...[2 * commit, commit, 2, 2, 2].map((figure) => expect.closeTo(figure)),
      verdict,
    ]
    expect(rows).toEqual([
      row("puts per second, 1 client", 1, "higher", "BETTER"),
      row("puts per second, 256", 2, "higher", "BETTER"),
      row("CPU per put, 1 client", 3, "lower", "WORSE"),
      row("CPU per put, 256", 4, "lower", "WORSE"),
      row("idle", 5, "lower", "WORSE"),
      row("under load", 6, "lower", "WORSE"),
      row("start of a node", 7, "lower", "WORSE"),
      row("kv get", 8, "lower", "WORSE"),
      row("cold", 9, "higher", "BETTER"),
      row("follower", 10, "lower", "WORSE"),
    ])
  })

  it("is valid with a single round, and shows no spread then", () => {
    const section = sectionOf("abc", ofPuts, [round])
    expect(Schema.is(Section)(section)).toBe(true)
    expect(section.table.rows[0]?.slice(-3)).toEqual([null, null, "noise unknown"])
  })
})

describe("the rounds of a comparison", () => {
  it.effect("let each side go first in turn, and keep its result", () =>
    Effect.gen(function* () {
      const order: Array<Side> = []
      const results = yield* Effect.forEach(
        [0, 1],
        (turn) => inTurn(turn, (side) => Effect.sync(() => order.push(side))),
      )
      expect(order).toEqual(["tree", "commit", "commit", "tree"])
      expect(results).toEqual([{ tree: 1, commit: 2 }, { commit: 3, tree: 4 }])
    }))

  /** The second at which each round ends, after an installation. */
  const endsOf = Effect.fnUntraced(function* (installSeconds: number, roundSeconds: number) {
    const round = Effect.delay(Effect.map(Clock.currentTimeMillis, (ms) => ms / 1000), roundSeconds * 1000)
    const run = yield* Effect.forkChild(Effect.delay(repeatRounds(0, () => round), installSeconds * 1000))
    yield* TestClock.adjust("1 hour")
    return yield* Fiber.join(run)
  }, Effect.provideService(Progress, () => Effect.void))

  it.effect("end within three minutes, the installation included", () =>
    Effect.gen(function* () {
      expect(yield* endsOf(60, 25)).toEqual([85, 110, 135, 160])
    }))

  it.effect("are no more than can be judged", () =>
    Effect.gen(function* () {
      expect(yield* endsOf(0, 1)).toHaveLength(maxRounds)
    }))

  it.effect("are one if the installation took all the time", () =>
    Effect.gen(function* () {
      expect(yield* endsOf(200, 20)).toEqual([220])
    }))

  it.effect("are one in a quick run", () =>
    Effect.gen(function* () {
      expect(yield* Effect.provideService(endsOf(0, 1), Effort, "quick")).toEqual([1])
    }))
})
