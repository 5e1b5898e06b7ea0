import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore } from "../../../src/testing/explore/mod.ts"
import { takeover, type World } from "../../../src/testing/worlds/viewstamped.ts"
import * as worlds from "./worlds.ts"

const explored = (what: string, world: World, states: number) =>
  it.effect(`Viewstamped Replication, explored to the end: ${what}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(takeover(what, world))
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report).toMatchObject({ verdict: "holds", states })
    }), 300_000)

explored("two slots, three replicas, two primaries, a crash", worlds.takeover, 113_491)
explored("a primary that crashes twice", worlds.crash, 31_443)
explored("a backup loses its disk and rejoins while a view begins", worlds.wiped, 30_769)
