import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore, Report } from "@synod/synod/testing"
import { type Pinned, pinned } from "../../support/pinned.ts"
import { mutants } from "./mutants.ts"
import { type Options, world } from "./worlds.ts"

const holds = (name: string, options: Options, states: Pinned) =>
  it.effect(name, () =>
    Effect.gen(function* () {
      const report = yield* Explore.check(world(options))
      expect(report.verdict, Report.format(report)).toBe("holds")
      expect(report.warnings).toEqual([])
      states.expect(report.states)
    }))

describe("Two messages take effect once and in order across the cut", () => {
  holds("staying to staying", { script: { staying: ["staying", "staying"] } }, pinned(31_009))
  holds("staying to moving", { script: { staying: ["moving", "moving"] } }, pinned(31_753))
  holds("staying to other", { script: { staying: ["other", "other"] } }, pinned(9_841))
  holds("moving to staying", { script: { moving: ["staying", "staying"] } }, pinned(31_702))
  holds("moving to moving", { script: { moving: ["moving", "moving"] } }, pinned(30_896))
  holds("moving to other", { script: { moving: ["other", "other"] } }, pinned(9_704))
  holds("other to staying", { script: { other: ["staying", "staying"] } }, pinned(8_599))
  holds("other to moving", { script: { other: ["moving", "moving"] } }, pinned(8_327))
  holds("other to other", { script: { other: ["other", "other"] } }, pinned(213))
})

describe("Both halves share a channel until the cut", () => {
  holds("as receivers", { script: { other: ["moving", "staying", "moving"] } }, pinned(69_738))
  holds("as senders", { script: { moving: ["other"], staying: ["other"] } }, pinned(22_929))
  holds("with each other", { script: { moving: ["staying"], staying: ["moving"] } }, pinned(63_365))
})

describe("A split finishes or is undone, and every message arrives", () => {
  const script = { other: ["moving"] } as const
  const both = { moving: ["other"], other: ["moving"] } as const
  const lossy = { network: "multiset", faults: { loss: 1, duplication: 1 } } as const
  holds("if messages cross", { script: both }, pinned(37_816))
  holds("if two commands run, and one dies", { script, commands: ["a", "b"], faults: { restarts: 1 } }, pinned(73_523))
  holds("if a lost message must be sent again", { script, commands: ["a"], ...lossy }, pinned(21_145))
})

describe("A partition that stops for good holds up only its own actors", () => {
  const faults = { stops: 1 }
  holds("as receivers", { script: { other: ["moving", "staying"] }, faults }, pinned(33_320))
  holds("as senders", { script: { moving: ["other"], staying: ["other"] }, faults }, pinned(88_382))
})

describe("The explorer finds a planted bug", () => {
  for (const { breaks, bug, world } of mutants) {
    it.effect(bug, () =>
      Effect.gen(function* () {
        const properties = world.properties.filter(({ name }) => name === breaks)
        const { counterexamples } = yield* Explore.check({ ...world, properties })
        expect(counterexamples.map(({ property }) => property)).toEqual([breaks])
      }))
  }
})
