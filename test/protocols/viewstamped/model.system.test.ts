import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { reads, snapshots, takeover, type World } from "../../../src/testing/builtin/worlds/viewstamped.ts"
import { Explore, type Model } from "../../../src/testing/explore/mod.ts"
import { type Pinned, pinned } from "../../support/pinned.ts"
import { pair, pairReads } from "../log/worlds.ts"
import * as worlds from "./worlds.ts"

const holds = <H>(model: Model.Model<H>, states: Pinned) =>
  it.effect(`Viewstamped Replication, explored to the end: ${model.name}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(model)
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report.verdict).toBe("holds")
      states.expect(report.states)
    }), 300_000)

const explored = (what: string, world: World, states: Pinned) => holds(takeover(what, world), states)

explored("two slots, three replicas, two primaries, a crash", worlds.takeover, pinned(129_247))
explored("a primary that crashes twice", worlds.crash, pinned(31_443))
explored("a backup loses its disk and rejoins while a view begins", worlds.wiped, pinned(30_769))
explored("one of two members loses its disk, with a crash", pair, pinned(188_539))

holds(reads("a read at a primary while another takes over, with a crash", worlds.deposed), pinned(10_087))
holds(reads("two reads at a primary while another takes over", worlds.askedTwice), pinned(10_697))
holds(reads("a read at a primary that takes over from another", worlds.takenOver), pinned(37_297))
holds(reads("a read while one of two members loses its disk", pairReads), pinned(49_071))

holds(snapshots("a replica lacks what its primary has dropped, and crashes", worlds.behind), pinned(12_827))
holds(snapshots("a snapshot replaces an entry that has lost", worlds.loser), pinned(120_423))
holds(snapshots("a would-be primary lacks what others have dropped", worlds.rival), pinned(120_818))
