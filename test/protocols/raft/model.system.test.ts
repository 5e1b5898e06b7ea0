import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { reads, snapshots, takeover, type World } from "../../../src/testing/builtin/worlds/raft.ts"
import { Explore, type Model } from "../../../src/testing/explore/mod.ts"
import { type Pinned, pinned } from "../../support/pinned.ts"
import { pair, pairReads } from "../log/worlds.ts"
import * as worlds from "./worlds.ts"

const holds = <H>(model: Model.Model<H>, states: Pinned) =>
  it.effect(`Raft, explored to the end: ${model.name}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(model)
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report.verdict).toBe("holds")
      states.expect(report.states)
    }), 300_000)

const explored = (what: string, world: World, states: Pinned) => holds(takeover(what, world), states)

explored("two slots, three replicas, two would-be leaders, a crash", worlds.takeover, pinned(58_108))
explored("a leader that crashes and leads again", worlds.again, pinned(86_358))
explored("followers that miss their leader ask for pre-votes", worlds.preVotes, pinned(19_241))
explored("a leader hands over to another", worlds.handover, pinned(90_256))
explored("a replica loses its disk and rejoins while two would lead", worlds.wiped, pinned(1_150_650))
explored("one of two members loses its disk, with a crash", pair, pinned(36_147))

holds(reads("a read at a leader while another takes over, with a crash", worlds.deposed), pinned(17_965))
holds(reads("two reads at a leader while another takes over", worlds.askedTwice), pinned(22_391))
holds(reads("a read at a leader that takes over from another", worlds.takenOver), pinned(40_230))
holds(reads("a read while one of two members loses its disk", pairReads), pinned(10_771))

holds(snapshots("a replica lacks what its leader has dropped, and crashes", worlds.behind), pinned(9_623))
holds(snapshots("a snapshot replaces an entry that has lost", worlds.loser), pinned(13_656))
holds(snapshots("a would-be leader lacks what others have dropped", worlds.rival), pinned(16_282))
