import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { paxos, threePhase, twoPhase } from "../../../src/testing/builtin/worlds/commit.ts"
import { Explore, type Model, Transcript } from "../../../src/testing/explore/mod.ts"
import { type Pinned, pinned } from "../../support/pinned.ts"

const explored = <H>(states: Pinned, model: Model.Model<H>) =>
  it.effect(`explored to the end: ${model.name}`, () =>
    Effect.map(Explore.check(model), (report) => {
      expect(report.counterexamples.map(Transcript.format)).toEqual([])
      expect(report.verdict).toBe("holds")
      states.expect(report.states)
    }))

const anyCrashes = { participants: 3, faults: { restarts: Infinity, stops: Infinity } }
const ending = { live: true, network: "timely" } as const

explored(pinned(8_622), twoPhase("two-phase commit is safe under any crashes, on any network", anyCrashes))
explored(
  pinned(1_700),
  twoPhase("two-phase commit ends if crashed nodes restart", { participants: 3, live: true, faults: { restarts: 2 } }),
)
explored(
  pinned(1_473),
  twoPhase("two-phase commit repeats lost messages", {
    live: true,
    network: "lossy",
    faults: { loss: 2, restarts: 1 },
  }),
)

explored(
  pinned(84_546),
  threePhase("three-phase commit is safe under any crashes, on a timely network", { ...anyCrashes, network: "timely" }),
)
explored(
  pinned(4_839),
  threePhase("three-phase commit ends if one site survives", { ...ending, participants: 3, faults: { stops: 2 } }),
)
explored(
  pinned(558),
  threePhase("three-phase commit ends if all sites restart", { ...ending, faults: { restarts: 2 } }),
)

explored(
  pinned(22_592),
  paxos("Paxos Commit is safe with a second leader, on any network", { timers: { InDoubt: 1, NoAnswer: 0 } }),
)
explored(
  pinned(61_683),
  paxos("Paxos Commit is safe with a second ballot and a restart, on any network", {
    unanimous: true,
    timers: { InDoubt: 0, NoAnswer: 1 },
    faults: { restarts: 1 },
  }),
)
explored(
  pinned(79_804),
  paxos("Paxos Commit ends if any node stays down", { ...ending, unanimous: true, faults: { stops: 1 } }),
)
explored(
  pinned(131_164),
  paxos("Paxos Commit ends if any node restarts", { ...ending, unanimous: true, faults: { restarts: 1 } }),
)
