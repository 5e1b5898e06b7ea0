import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { takeover, type World } from "../../../src/testing/builtin/worlds/multiPaxos.ts"
import { reads, type ReadWorld } from "../../../src/testing/builtin/worlds/multiPaxosReads.ts"
import { snapshots, type SnapshotWorld } from "../../../src/testing/builtin/worlds/multiPaxosSnapshots.ts"
import { Explore, type Model } from "../../../src/testing/explore/mod.ts"
import { type Pinned, pinned } from "../../support/pinned.ts"
import { pair, pairReads } from "../log/worlds.ts"
import * as readWorlds from "./readWorlds.ts"
import * as snapshotWorlds from "./snapshotWorlds.ts"
import * as worlds from "./worlds.ts"

/** Far more than a busy machine needs. */
const timeoutMs = 300_000

const holds = <H>(model: Model.Model<H>, states: Pinned) =>
  it.effect(`Multi-Paxos, explored exhaustively: ${model.name}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(model)
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report.verdict).toBe("holds")
      states.expect(report.states)
    }), timeoutMs)

const explored = (what: string, world: World, states: Pinned) => holds(takeover(what, world), states)

explored("two slots, three nodes, two possible leaders, and a crash (PMS 3)", worlds.takeover, pinned(1_286_384))
explored("a leader that crashes and leads again, in another ballot (PMS 2.5)", worlds.again, pinned(474_314))
explored(
  "a replica that misses its leader asks a quorum before it stands, with a crash (Ongaro 2014, 9.6)",
  worlds.preVotes,
  pinned(545_820),
)
explored("a leader hands over to another (Ongaro 2014, 3.10)", worlds.handover, pinned(593_550))
explored("the second leader fills a gap with a no-op (PMS 3)", worlds.gap, pinned(288_891))
explored("the second leader needs two messages to hear what was accepted", worlds.parts, pinned(455_577))
explored(
  "followers learn from heartbeats and from the leader's answers, and one of them crashes",
  worlds.lesson,
  pinned(455_170),
)
explored("two commands that arrive together share a slot, with a crash in between", worlds.batch, pinned(118_605))
explored("two commands that arrive together, and a second leader", worlds.batchTakenOver, pinned(315_461))
explored("all must promise, and one can choose (Flexible Paxos, section 3)", worlds.dictator, pinned(31_362))
explored("one can promise, and all must choose (Flexible Paxos, section 3)", worlds.upstart, pinned(105_508))
explored("an acceptor loses its disk and rejoins, with two possible leaders", worlds.acceptorWiped, pinned(4_106_544))
explored("a leader loses its disk, rejoins, and leads again", worlds.leaderWiped, pinned(184_160))
explored("one of two members loses its disk, with a crash", pair, pinned(41_904))
explored("members found a cluster, with two possible leaders", worlds.founding, pinned(266_263))
explored("members found a cluster, with a crash", worlds.foundingCrash, pinned(402_323))
explored(
  "members found a cluster, and one of them starts as new again on an empty disk",
  worlds.foundingWiped,
  pinned(178_996),
)

const exploredReads = (what: string, world: ReadWorld, states: Pinned) => holds(reads(what, world), states)

exploredReads(
  "a read at a leader while another takes over, with a crash (Raft 6.4)",
  readWorlds.deposed,
  pinned(52_981),
)
exploredReads("two reads at a leader while another takes over", readWorlds.askedTwice, pinned(48_141))
exploredReads("a read at a leader that takes over from another", readWorlds.takenOver, pinned(312_192))
exploredReads("a read while one of two members loses its disk", pairReads, pinned(7_893))
exploredReads("reads if all must promise, and one can choose", readWorlds.dictator, pinned(2_872))
exploredReads("reads if one can promise, and all must choose", readWorlds.upstart, pinned(276_108))

const exploredSnapshots = (what: string, world: SnapshotWorld, states: Pinned) => holds(snapshots(what, world), states)

exploredSnapshots(
  "a replica lacks what the first of two leaders has dropped, and crashes",
  snapshotWorlds.behind,
  pinned(1_257_784),
)
exploredSnapshots(
  "a second snapshot while the first is being sent, with two leaders",
  snapshotWorlds.twice,
  pinned(527_650),
)
exploredSnapshots("a candidate that lacks what others have dropped", snapshotWorlds.rival, pinned(201_291))
exploredSnapshots("a leader that drops a slot, crashes and leads again", snapshotWorlds.again, pinned(726_762))
