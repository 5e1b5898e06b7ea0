import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { shrink, Verdict, WorkerPool } from "../../../src/testing/campaign/mod.ts"
import { isIdle } from "../../../src/testing/faults/Schedule.ts"
import { Schedule } from "../../../src/testing/faults/mod.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { poolOf, verdict, wrong } from "./fixture.ts"
import { hastyMultiPaxos } from "./planted.ts"

const pause = (atMs: number) => ({ atMs, fault: { _tag: "Pause", node: NodeId.make("a") } } as const)

describe("shrink", () => {
  it.effect("keeps the strikes that are needed for the day to fail in the same way", () =>
    Effect.gen(function* () {
      const strikes = Array.from({ length: 20 }, (_, index) => pause(index))
      const { tasks, pool } = poolOf(({ schedule }) => {
        const at = schedule?.strikes.filter((strike) => !isIdle(strike)).map(({ atMs }) => atMs) ?? []
        if (at.includes(3) && at.includes(12)) return { violations: [wrong] }
        return at.length < 5 ? { violations: [{ ...wrong, kind: "liveness" }] } : {}
      })
      const failed = verdict({ schedule: { faulty: [], strikes }, violations: [wrong] })
      const { trials, verdict: least } = yield* shrink(failed, 1000, pool)
      expect(least.schedule.strikes).toEqual([pause(3), pause(12)])
      expect(trials).toBe(tasks.length)
      expect(new Set(tasks.map(({ durationMs, seed, subject }) => `${subject} ${seed} ${durationMs}`)).size).toBe(1)
    }))

  it.effect("keeps no fault only because it makes the day long enough", () =>
    Effect.gen(function* () {
      const { pool } = poolOf(({ schedule }) => {
        const moments = schedule === undefined ? [] : Schedule.moments(schedule).map(({ atMs }) => atMs)
        return moments.includes(3) && moments.some((atMs) => atMs > 900) ? { violations: [wrong] } : {}
      })
      const failed = verdict({
        schedule: { faulty: [], strikes: [pause(3), pause(40), { ...pause(59_000), forMs: 1 }] },
        violations: [wrong],
      })
      const { strikes } = (yield* shrink(failed, 60_000, pool)).verdict.schedule
      expect(strikes.filter((strike) => !isIdle(strike))).toEqual([pause(3)])
      expect(strikes.filter(isIdle).map(({ atMs }) => atMs)).toEqual([921])
    }))

  it.effect("stops after `maxTrials` days, with the smallest schedule so far", () =>
    Effect.gen(function* () {
      const strikes = Array.from({ length: 20 }, (_, index) => pause(index))
      const { tasks, pool } = poolOf(({ schedule }) =>
        (schedule?.strikes.length ?? 0) >= 10 ? { violations: [wrong] } : {}
      )
      const failed = verdict({ schedule: { faulty: [], strikes }, violations: [wrong] })
      const { verdict: least } = yield* shrink(failed, 1000, pool, { maxTrials: 3 })
      expect(tasks.length).toBe(3)
      expect(least.schedule.strikes.length).toBe(10)
    }))

  it.effect("begins no day after its time is up, and returns the smallest schedule so far", () =>
    Effect.gen(function* () {
      const strikes = Array.from({ length: 20 }, (_, index) => pause(index))
      const { tasks, pool } = poolOf(({ schedule }) =>
        (schedule?.strikes.length ?? 0) >= 10 ? { violations: [wrong] } : {}
      )
      const slow = {
        ...pool,
        live: (task: WorkerPool.Task) => Effect.tap(pool.live(task), TestClock.adjust("10 seconds")),
      }
      const failed = verdict({ schedule: { faulty: [], strikes }, violations: [wrong] })
      const { trials, verdict: least } = yield* shrink(failed, 1000, slow, { withinMs: 15_000 })
      expect(tasks.length).toBe(2)
      expect(trials).toBe(2)
      expect(least.schedule.strikes.length).toBeLessThan(20)
    }))

  it.effect("keeps the failure if days with fewer strikes never end", () =>
    Effect.gen(function* () {
      const failed = verdict({ schedule: { faulty: [], strikes: [pause(1), pause(2)] }, violations: [wrong] })
      const live = ({ seed, subject }: WorkerPool.Task) =>
        Effect.fail(new WorkerPool.DayUnfinished({ subject, seed, limitMs: 1 }))
      expect((yield* shrink(failed, 1000, { size: 1, live })).verdict).toBe(failed)
    }))

  it.effect("finds the minimal strikes for a disk that reports a sync too early", () =>
    Effect.gen(function* () {
      const [durationMs, nodes] = [8000, 3]
      const subject = hastyMultiPaxos.name
      const pool = WorkerPool.alone([hastyMultiPaxos])
      let seed = 0
      let failed = yield* pool.live({ subject, seed, nodes, durationMs })
      while (Verdict.isPassed(failed) && seed < 20) {
        failed = yield* pool.live({ subject, seed: ++seed, nodes, durationMs })
      }
      expect(failed.violations).not.toEqual([])

      const { verdict: { schedule, violations } } = yield* shrink(failed, durationMs, pool)
      expect(violations.length).toBeGreaterThan(0)
      expect(schedule.strikes.length).toBeLessThan(failed.schedule.strikes.length)
      for (const strike of schedule.strikes) {
        const strikes = schedule.strikes.filter((other) => other !== strike)
        const without = yield* pool.live({ subject, seed, nodes, durationMs, schedule: { ...schedule, strikes } })
        expect(without.violations.filter(({ kind }) => kind === violations[0]?.kind)).toEqual([])
      }
    }))
})
