import { expect, it } from "@effect/vitest"
import { Effect, Option, Random, Struct } from "effect"
import { KeyValue } from "@synod/synod"
import { knobs } from "../../../src/internal/knobs.ts"
import { read } from "../../../src/replicated/machine/snapshot/json.ts"
import { drawKnobs, straddling } from "../../../src/testing/campaign/knobs.ts"
import { Day, ofService, Plan, withNodeCount } from "../../../src/testing/campaign/mod.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"
import { Knobs, withKnobs } from "../../../src/testing/simulation/Knobs.ts"
import { Simulation } from "../../../src/testing/simulation/mod.ts"

const usual = { ...knobs }
const newDice = () => new Dice(Effect.runSync(Random.withSeed(Effect.service(Random.Random), 1)))

it.effect("worlds that take turns see only their own knobs, and their host sees the usual ones", () =>
  Effect.gen(function* () {
    const looks = Effect.map(
      Effect.replicateEffect(Effect.map(Effect.yieldNow, () => knobs.rowsPerStep), 20_000),
      (all) => [...new Set(all)],
    )
    const world = (rowsPerStep: number) =>
      Simulation.run(looks, { seed: 1 }).pipe(
        Effect.provideService(Knobs, { rowsPerStep }),
        Effect.map(({ value }) => Option.getOrThrow(value)),
      )
    expect(yield* Effect.all([world(1), world(2), looks], { concurrency: 3 })).toEqual([[1], [2], [usual.rowsPerStep]])
  }))

it("every knob but the room of actors is lowered on some days, none is ever raised, and some days keep them all", () => {
  const dice = newDice()
  const days = Array.from({ length: 100 }, () => drawKnobs(dice))
  expect(days).toContainEqual({})
  for (const name of Struct.keys(Struct.omit(usual, ["outboxWeight"]))) {
    const values = days.flatMap((day) => day[name] ?? [])
    expect([name, Math.min(...values) < usual[name], Math.max(...values) <= usual[name]]).toEqual([name, true, true])
  }
})

it("a favoured knob is lowered on most days, but not on all", () => {
  const dice = newDice()
  const days = Array.from({ length: 300 }, () => drawKnobs(dice, ["splitPageRows"]))
  expect(days.filter((day) => "splitPageRows" in day).length).toSatisfy((count) => count > 200 && count < 300)
})

it("the smallest window that a day draws can still read an empty list that lies in two parts", () => {
  const dice = newDice()
  const window = Math.min(...Array.from({ length: 1000 }, () => drawKnobs(dice).windowLength ?? Infinity))
  const value = Object.fromEntries(Array.from({ length: 20 }, (_, length) => ["x".repeat(length), []]))
  expect(() => [...read(JSON.stringify(value), window)]).not.toThrow()
})

it("padded texts fall on both sides of a lowered length, and stay well-formed", () => {
  const dice = newDice()
  const texts = withKnobs({ longTextLength: 10 }, () => Array.from({ length: 200 }, () => straddling("a", dice)))
  expect(new Set(texts.map(({ length }) => length))).toEqual(new Set([1, 9, 10, 11]))
  expect(texts.every((text) => text.isWellFormed())).toBe(true)
})

it.effect.each([[10, 128], [20_000, 4096]] as const)(
  "a day that has drawn parts of 128 and stores values of %d passes, and reports parts of %d",
  ([length, writeSetPartLength]) =>
    Effect.gen(function* () {
      const put = () => Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "k", value: "x".repeat(length) }))
      const subject = ofService(KeyValue, { workload: () => ({ act: put, look: put, verdict: () => [] }) })
      const schedule = { faulty: [], strikes: [] }
      const plan = yield* Plan.plan(yield* withNodeCount(subject, 1), 0, { small: true, schedule })
      const { verdict } = yield* Effect.provideService(Day.live(plan), Knobs, { writeSetPartLength: 128 })
      expect(verdict).toMatchObject({ violations: [], mix: { knobs: { writeSetPartLength } } })
    }),
)
