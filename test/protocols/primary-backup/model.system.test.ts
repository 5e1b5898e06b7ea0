import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Explore } from "../../../src/testing/explore/mod.ts"
import { failOver, type World } from "../../../src/testing/worlds/primaryBackup.ts"
import * as worlds from "./worlds.ts"

const explored = (what: string, world: World, states: number) =>
  it.effect(`Primary/backup, explored to the end: ${what}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(failOver(what, world))
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report).toMatchObject({ verdict: "holds", states })
    }))

explored("the backup takes over while a client reads at the primary", worlds.read, 22_176)
explored("any node crashes and restarts", worlds.crash, 35_282)
explored("the view changes twice", worlds.twice, 15_132)
explored("either of two backups takes over", worlds.twoBackups, 8_172)
explored("an idle server is recruited, and then promoted", worlds.recruit, 20_058)
explored("the backup loses its disk", worlds.wiped, 41_230)
explored("two members propose different views by Paxos", worlds.duel, 10_872)
explored("two members vote out a primary that goes on writing", worlds.vote, 24_672)
