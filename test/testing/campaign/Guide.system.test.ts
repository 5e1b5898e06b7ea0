import { describe, expect, it } from "@effect/vitest"
import { Effect, Fiber, Random } from "effect"
import { TestClock } from "effect/testing"
import { Guide } from "../../../src/testing/campaign/Guide.ts"
import { Campaign, Coverage, Day, Finding, Plan, raft, Verdict, WorkerPool } from "../../../src/testing/campaign/mod.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"
import { poolOf, verdict, wrong } from "./fixture.ts"

const guided = { subjects: [raft()], from: 0, seeds: 30, withinMs: Infinity, durationMs: 60_000, isGuided: true }

const run = (judge: Parameters<typeof poolOf>[0]) =>
  Campaign.run({ ...guided, keepsGoing: false }, poolOf(judge).pool, () => Effect.void)

describe("a guided campaign", () => {
  it.effect("spends most time where new states turn up, and some everywhere", () =>
    Effect.gen(function* () {
      const firsts = ["rich", "poor"].map((subject) => ({ subject, seed: 0, durationMs: 60_000 }))
      const guide = new Guide(firsts, new Dice(yield* Random.Random))
      const subjects = Array.from({ length: 600 }, (_, day) => {
        const task = guide.next()!
        guide.note(task, verdict({ ...task, states: [[task.subject === "rich" ? day : 0, 0]] }), 100)
        return task.subject
      })
      const poor = subjects.filter((subject) => subject === "poor").length
      expect(poor).toBeGreaterThan(100)
      expect(poor).toBeLessThan(200)
    }).pipe(Random.withSeed(1)))

  it.effect("says whether new states still turn up", () =>
    Effect.gen(function* () {
      let day = 0
      const [growing, spent] = [yield* run(() => ({ states: [[day++, 0]] })), yield* run(() => ({ states: [[0, 0]] }))]
      expect(growing.coverage.map(Coverage.format).join()).toContain(
        "30 abstract states; the last tenth of the days added 3",
      )
      expect(spent.coverage.map(Coverage.format).join()).toContain(
        "1 abstract state; the last tenth of the days added none",
      )
    }))

  it.effect("goes on after a day that cost too much, and stops at one that was unsafe", () =>
    Effect.gen(function* () {
      const days = [[{ ...wrong, kind: "liveness", isCost: true } as const], [], [wrong]]
      const { days: count, failures } = yield* run(() => ({ states: [], violations: days.shift()! }))
      expect([count, ...failures.map(Verdict.isOnlyCostly)]).toEqual([3, true, false])
      expect(failures.map(Finding.violations)).toEqual([
        "  at 1 ms (cost): it is wrong",
        "  at 1 ms (safety): it is wrong",
      ])
    }))

  it.effect("gives a worker the faults of a variation, so that a day which hangs can be repeated", () =>
    Effect.gen(function* () {
      const live = (task: WorkerPool.Task) =>
        task.schedule ? Effect.never : Effect.succeed(verdict({ ...task, states: [[0, 0]] }))
      const pool = WorkerPool.withDeadline({ size: 1, live }, () => Effect.void)
      const running = yield* Effect.forkChild(Campaign.run({ ...guided, keepsGoing: false }, pool, () => Effect.void))
      yield* TestClock.adjust("10 minutes")
      expect((yield* Effect.flip(Fiber.join(running))).message).toMatch(/--seed 0 --small --schedule '.*"atMs":3000/)
    }))

  it.effect("reaches a state again in a variation, which its report repeats", () =>
    Effect.gen(function* () {
      const live = (options: Plan.Options, observes = true) =>
        Effect.flatMap(Plan.plan(raft(), 1, options), (plan) => Day.live(plan, { observes }))
      const { verdict: first } = yield* live({ small: true })
      const { verdict: varied } = yield* live({
        small: true,
        schedule: first.schedule,
        variation: { number: 0, fromMs: 2000 },
      })
      const early = ({ states }: Verdict.Verdict) => states!.filter(([, atMs]) => atMs <= 2000)
      expect(early(first).length).toBeGreaterThan(5)
      expect(early(varied)).toEqual(early(first))
      expect(varied.digest).not.toBe(first.digest)
      expect((yield* live({ small: true, schedule: varied.schedule }, false)).verdict.digest).toBe(varied.digest)
      expect(Finding.command(["synod"], raft(), varied, "t.json")).toContain("--seed 1 --small --schedule")
    }))
})
