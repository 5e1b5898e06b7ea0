import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Campaign } from "../../../src/testing/campaign/mod.ts"
import { named, poolOf, wrong } from "./fixture.ts"

const options = {
  subjects: [named("one"), named("two")],
  from: 5,
  seeds: 3,
  withinMs: Infinity,
  durationMs: 1000,
  keepsGoing: false,
}

const silently = () => Effect.void

it.effect("Campaign: subjects take turns, one seed after another from the first", () =>
  Effect.gen(function* () {
    const { tasks, pool } = poolOf(() => ({}))
    const { days, failures, simulatedMs } = yield* Campaign.run(options, pool, silently)
    expect(tasks.map(({ seed, subject }) => `${subject} ${seed}`)).toEqual([
      "one 5",
      "two 5",
      "one 6",
      "two 6",
      "one 7",
      "two 7",
    ])
    expect({ days, failures, simulatedMs }).toEqual({ days: 6, failures: [], simulatedMs: 360_000 })
  }))

it.effect("Campaign: stops at the first day that fails, unless it should continue", () =>
  Effect.gen(function* () {
    const judge = ({ seed }: { readonly seed: number }) => seed === 6 ? { violations: [wrong] } : {}
    const ends = yield* Campaign.run(options, poolOf(judge).pool, silently)
    expect([ends.days, ends.failures.length]).toEqual([3, 1])
    const goesOn = yield* Campaign.run({ ...options, keepsGoing: true }, poolOf(judge).pool, silently)
    expect([goesOn.days, goesOn.failures.map(({ subject }) => subject)]).toEqual([6, ["one", "two"]])
  }))

it.effect("Campaign: begins no day after its time is up, and reports each day", () =>
  Effect.gen(function* () {
    const { tasks, pool } = poolOf(() => ({}))
    yield* Campaign.run({ ...options, withinMs: 0 }, pool, silently)
    expect(tasks).toEqual([])

    const told: Array<number> = []
    const endless = { ...options, seeds: Infinity }
    const tell = ({ days }: Campaign.Progress) => days < 10 ? Effect.sync(() => told.push(days)) : Effect.fail("enough")
    expect(yield* Effect.flip(Campaign.run(endless, pool, tell))).toBe("enough")
    expect(told).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9])
  }))
