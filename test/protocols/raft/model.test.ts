import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore } from "../../../src/testing/explore/mod.ts"
import { takeover, type World } from "../../../src/testing/worlds/raft.ts"
import * as worlds from "./worlds.ts"

const explored = (what: string, world: World, states: number) =>
  it.effect(`Raft, explored to the end: ${what}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(takeover(what, world))
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report).toMatchObject({ verdict: "holds", states })
    }), 300_000)

explored("two slots, three replicas, two would-be leaders, a crash", worlds.takeover, 52_924)
explored("a leader that crashes and leads again", worlds.again, 74_262)
explored("followers that miss their leader ask for pre-votes", worlds.preVotes, 19_241)
explored("a leader hands over to another", worlds.handover, 79_888)
explored("a replica loses its disk and rejoins while two would lead", worlds.wiped, 1_150_650)
