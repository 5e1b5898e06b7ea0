import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  Day,
  deploys,
  election,
  keyValue,
  lockServer,
  multiPaxos,
  paxos,
  Plan,
  type Subject,
} from "../../../src/testing/campaign/mod.ts"
import { classOf } from "../../../src/testing/faults/Fault.ts"
import { synod } from "../../cli/program.ts"

const durationMs = 10_000

const subjects = [paxos(), multiPaxos(), keyValue(), lockServer(), election(), deploys()]

const live = (subject: Subject, seed: number) =>
  Effect.flatMap(Plan.plan(subject, seed, { durationMs }), (plan) => Day.live(plan, { record: true }))

describe("Day", () => {
  for (const subject of subjects) {
    it.effect(`of ${subject.name}: is identical for the same seed, down to the last event, whatever ran before`, () =>
      Effect.gen(function* () {
        const first = yield* live(subject, 1)
        const other = yield* live(subject, 2)
        expect(yield* live(subject, 1)).toEqual(first)
        expect(first.trace.length).toBeGreaterThan(500)
        expect(other.verdict.digest).not.toBe(first.verdict.digest)
      }))
  }

  it.effect("is identical in another process", () =>
    Effect.gen(function* () {
      const { verdict } = yield* live(keyValue(), 3)
      const day = ["--service", "key-value", "--seed", "3", "--duration", `${durationMs} millis`]
      const { out } = yield* Effect.promise(() => synod("simulate", "--json", ...day))
      expect(JSON.parse(out)).toEqual(JSON.parse(JSON.stringify(verdict)))
    }))

  it.effect("keeps its setup if its faults are given", () =>
    Effect.gen(function* () {
      const drawn = yield* Plan.plan(multiPaxos(), 4, { durationMs })
      const schedule = { faulty: [], strikes: [] }
      const given = yield* Plan.plan(multiPaxos(), 4, { durationMs, schedule })
      expect(drawn.schedule.strikes.length).toBeGreaterThan(0)
      expect({ ...given.setup, start: null }).toEqual({ ...drawn.setup, start: null })
      expect((yield* Day.live(given)).verdict).toMatchObject({ schedule, violations: [] })
    }))

  it.effect("has only faults of the classes that its subject claims to tolerate", () =>
    Effect.gen(function* () {
      const subject = paxos()
      for (let seed = 0; seed < 50; seed++) {
        const { schedule, setup } = yield* Plan.plan(subject, seed, { durationMs })
        for (const { fault } of schedule.strikes) expect(subject.bears).toContain(classOf(fault._tag))
        // A lost disk forgets promises, and Paxos cannot recover them.
        expect(schedule.strikes.filter(({ fault }) => fault._tag === "Crash" && fault.disk === "lost")).toEqual([])
        expect(schedule.faulty.length).toBeLessThanOrEqual((setup.nodes.length - 1) / 2)
      }
    }))
})
