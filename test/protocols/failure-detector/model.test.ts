import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Alive, type AreYouAlive, makeDetector } from "../../../src/protocols/failure-detector/mod.ts"
import type { Role } from "../../../src/role/mod.ts"
import { doubt, silence } from "../../../src/testing/builtin/worlds/failureDetector.ts"
import { Explore, type Model } from "../../../src/testing/explore/mod.ts"
import { type Pinned, pinned } from "../../support/pinned.ts"

const explored = <H>(model: Model.Model<H>, states: Pinned) =>
  it.effect(`Failure detectors, explored exhaustively: ${model.name}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(model)
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report.verdict).toBe("holds")
      states.expect(report.states)
    }))

explored(doubt("two members that push", { hearing: "push", beats: 3 }), pinned(1_770))
explored(doubt("two members that pull", { hearing: "pull" }), pinned(2_550))
explored(doubt("a growing timeout", { hearing: "push", growthTicks: 1 }), pinned(2_650))
explored(silence("a third member that never starts, while two push", { hearing: "push" }), pinned(594))
explored(silence("a third member that never starts, while two pull", { hearing: "pull" }), pinned(1_062))

/** A detector that mistakes one stimulus for another, or ignores it if `undefined` replaces it. */
const hearing = (
  change: (stimulus: Role.Stimulus<Alive | AreYouAlive>) => typeof stimulus | undefined,
): typeof makeDetector<number> =>
(options) => {
  const role = makeDetector(options)
  return {
    ...role,
    handle: (state, stimulus, context) => {
      const changed = change(stimulus)
      return changed && role.handle(state, changed, context)
    },
  }
}

const tick = { _tag: "Timer", name: "Tick" } as const
const isTick = (stimulus: Role.Stimulus): boolean => stimulus._tag === "Timer" && stimulus.name === "Tick"

const mutants = [
  [
    "one that does not report its restart",
    Explore.check(doubt("a mute start", {
      hearing: "push",
      detector: hearing((stimulus) => stimulus._tag === "Start" ? tick : stimulus),
    })),
    "a running node has reported exactly the nodes that it suspects",
  ],
  [
    "one that does not count silence",
    Explore.check(silence("no ticks", {
      hearing: "push",
      detector: hearing((stimulus) => isTick(stimulus) ? undefined : stimulus),
    })),
    "completeness: every running node suspects the stopped one",
  ],
] as const

for (const [mistake, check, property] of mutants) {
  it.effect(`Failure detectors, explored: finds ${mistake}`, () =>
    Effect.gen(function* () {
      const { counterexamples } = yield* check
      expect(counterexamples.map(({ property }) => property)).toEqual([property])
    }))
}
