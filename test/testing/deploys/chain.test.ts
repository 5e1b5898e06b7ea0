import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { link } from "../../../src/replicated/machine/log/Chain.ts"
import * as Explore from "../../../src/testing/explore/Explore.ts"
import { pinned } from "../../support/pinned.ts"
import { chainOfWriteSets, type Variant } from "./chainModel.ts"

it.effect("the chain is safe with two leaders, on a log that repeats, drops and reorders", () =>
  Effect.map(Explore.check(chainOfWriteSets()), ({ states, verdict }) => {
    expect(verdict).toBe("holds")
    pinned(1689).expect(states)
  }))

const whole = "a write set is installed whole, on the state that it was computed from"

it.effect.each<readonly [string, Variant, string]>([
  ["no check of the predecessor", { link: (chain, part) => link(chain, { ...part, after: chain.last }) }, whole],
  ["parts of two write sets that mix", {
    link: ({ last, partial }, part) => link({ last, ...partial && { partial: { ...partial, id: part.id } } }, part),
  }, whole],
  ["speculation that survives a lost batch", { keepsSpeculation: true }, whole],
  ["an early answer", { answersEarly: true }, "every answer is installed"],
])(
  "the explorer finds a slip: %#",
  ([slip, variant, property]) =>
    Effect.map(
      Explore.check(chainOfWriteSets(variant)),
      ({ counterexamples }) => expect(counterexamples, slip).toMatchObject([{ property }]),
    ),
)
