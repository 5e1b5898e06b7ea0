/** The guided search, with real protocols in their endless worlds. */
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { LogProtocol } from "../../../src/protocols/log/mod.ts"
import { raft, typed } from "../../../src/protocols/raft/layer.ts"
import { endlessWorlds, Explore } from "../../../src/testing/mod.ts"
import { counting } from "../../protocols/raft/mutants.ts"

it.effect.each([0, 3])(
  "seed %i finds Figure 8 in a Raft that commits entries of earlier terms",
  (seed) =>
    Effect.gen(function* () {
      const [world] = yield* endlessWorlds(LogProtocol.make({ ...typed, makeReplica: counting }))
      assert(world !== undefined)
      const { counterexamples: [found] } = yield* Explore.check(world, { search: "guided", seed })
      assert(found !== undefined)
      // The replica that has decided the slot may notice it before a property does.
      const problem = found.ending._tag === "Defect" ? found.ending.message : found.property
      expect(problem).toMatch(/^durability|^agreement|is decided, but an entry of round \d+ would replace it/)
      expect(found.transitions.length).toBeLessThan(45)
    }),
)

it.effect("the real Raft reaches every goal, and breaks nothing", () =>
  Effect.gen(function* () {
    for (const world of yield* endlessWorlds(raft)) {
      const report = yield* Explore.check(world, { search: "guided", maxStates: 3000 })
      expect(report).toMatchObject({ counterexamples: [], unreached: [] })
    }
  }))
