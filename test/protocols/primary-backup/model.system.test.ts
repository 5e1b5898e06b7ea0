import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { failOver, type World } from "../../../src/testing/builtin/worlds/primaryBackup.ts"
import { Explore } from "../../../src/testing/explore/mod.ts"
import { type Pinned, pinned } from "../../support/pinned.ts"
import * as worlds from "./worlds.ts"

const explored = (what: string, world: World, states: Pinned) =>
  it.effect(`Primary/backup, explored to the end: ${what}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(failOver(what, world))
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report.verdict).toBe("holds")
      states.expect(report.states)
    }))

explored("the backup takes over while a client reads at the primary", worlds.read, pinned(22_176))
explored("any node crashes and restarts", worlds.crash, pinned(34_798))
explored("the view changes twice", worlds.twice, pinned(15_132))
explored("either of two backups takes over", worlds.twoBackups, pinned(8_172))
explored("an idle server is recruited, and then promoted", worlds.recruit, pinned(20_058))
explored("the backup loses its disk", worlds.wiped, pinned(41_230))
explored("two members propose different views by Paxos", worlds.duel, pinned(10_872))
explored("two members vote out a primary that goes on writing", worlds.vote, pinned(24_672))
