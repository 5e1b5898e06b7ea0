import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore } from "../../../../src/testing/explore/mod.ts"
import { world } from "./world.ts"

const explored = (what: string, commands: ReadonlyArray<string>, restarts: number, states: number) =>
  it.effect(`an ordered log, explored to the end: ${what}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(world(what, commands, restarts))
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report).toMatchObject({ verdict: "holds", states })
    }), 300_000)

explored("two slots", ["x", "y"], 0, 39_016)
explored("a leader that crashes twice and leads again", ["x"], 2, 1_426_577)
