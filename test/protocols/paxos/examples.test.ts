import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { weighted } from "../../../examples/flexible-paxos.ts"
import { firstProposal, oneAcceptor, paxos } from "../../../examples/strawmen.ts"
import { Explore } from "../../../src/testing/explore/mod.ts"
import { pinned } from "../../support/pinned.ts"

it.effect("Strawman: a single acceptor blocks when its node crashes, three do not (PMS 2.2)", () =>
  Effect.gen(function* () {
    const { counterexamples: [counterexample] } = yield* Explore.check(oneAcceptor)
    expect(counterexample).toMatchObject({ property: "the proposer is done", ending: { _tag: "Ends" } })
    expect(counterexample?.transitions.at(-1)?.happenings).toEqual([{ _tag: "Stopped", node: "a1" }])
    expect(yield* Explore.check(paxos)).toMatchObject({ verdict: "holds" })
  }))

it.effect("Strawman: if acceptors accept only their first proposal, the vote can stay split forever (PMS 2.2)", () =>
  Effect.gen(function* () {
    const { counterexamples, verdict } = yield* Explore.check(firstProposal)
    expect(verdict).toBe("violated")
    expect(counterexamples.map(({ ending, property }) => ({ ending, property }))).toEqual([
      { property: "one is chosen", ending: { _tag: "Ends" } },
    ])
  }))

it.effect("Flexible Paxos: weighted votes are safe only if the phases' quorums intersect (section 3)", () =>
  Effect.gen(function* () {
    const report = yield* Explore.check(weighted(3))
    expect(report).toMatchObject({ verdict: "holds", unreached: [] })
    pinned(174_766).expect(report.states)
    const { counterexamples: [counterexample] } = yield* Explore.check(weighted(2))
    expect(counterexample).toMatchObject({ property: "agreement: only a single value is chosen" })
  }))
