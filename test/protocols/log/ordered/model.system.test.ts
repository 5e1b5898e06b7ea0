import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore } from "../../../../src/testing/explore/mod.ts"
import { type Pinned, pinned } from "../../../support/pinned.ts"
import { world } from "./world.ts"

const explored = (what: string, commands: ReadonlyArray<string>, restarts: number, states: Pinned) =>
  it.effect(`an ordered log, explored to the end: ${what}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(world(what, commands, restarts))
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report.verdict).toBe("holds")
      states.expect(report.states)
    }), 300_000)

explored("two slots", ["x", "y"], 0, pinned(39_016))
explored("a leader that crashes twice and leads again", ["x"], 2, pinned(1_426_577))
