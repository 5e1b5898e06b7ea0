import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { duel, overheard, progress } from "../../../src/testing/builtin/worlds/paxos.ts"
import { Explore, type Model } from "../../../src/testing/explore/mod.ts"
import { type Pinned, pinned } from "../../support/pinned.ts"

const explored = <H>(what: string, model: Model.Model<H>, states: Pinned, fullStates: Pinned) =>
  it.effect(`Paxos, explored exhaustively: ${what}`, () =>
    Effect.gen(function* () {
      const { counterexamples, unreached, ...report } = yield* Explore.check(model)
      expect({ counterexamples, unreached }).toEqual({ counterexamples: [], unreached: [] })
      expect(report.verdict).toBe("holds")
      states.expect(report.states)
      fullStates.expect(report.fullStates)
    }))

explored(
  "two proposers and three acceptors, with restarts of any node (PMS 2.2)",
  duel("duel"),
  pinned(58_553),
  pinned(331_501),
)

explored(
  "and a learner, which decides only chosen values (PMS 2.3)",
  overheard(duel("duel with a learner", { faults: {} })),
  pinned(147_890),
  pinned(867_201),
)

explored(
  "two proposers, one with a second attempt, and two acceptors (PMS 2.2)",
  duel("duel with a second attempt", { acceptors: 2, quorums: { phase1: 2, phase2: 2 }, retries: 1, faults: {} }),
  pinned(262_266),
  pinned(521_992),
)

explored(
  "two proposers and three acceptors, each of which can choose alone (Flexible Paxos, section 3)",
  duel("duel with flexible quorums", { quorums: { phase1: 3, phase2: 1 } }),
  pinned(9_180),
  pinned(46_264),
)

explored(
  "a lone proposer gets its value chosen although an acceptor stops (PMS 2.4)",
  progress("progress"),
  pinned(490),
  pinned(2_376),
)
