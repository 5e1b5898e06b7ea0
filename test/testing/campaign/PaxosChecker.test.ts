import { expect, it } from "vitest"
import * as Address from "../../../src/model/Address.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { PaxosChecker, paxosSituations } from "../../../src/testing/campaign/consensus/PaxosChecker.ts"
import { Situations } from "../../../src/testing/campaign/Situations.ts"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

/** A checker, and the violations that it has found. */
const watching = () => {
  const violations: Array<string> = []
  const stage = {
    situations: new Situations<string>(paxosSituations),
    violated: (what: string) => violations.push(what),
  }
  const checker = new PaxosChecker(stage, 2)
  const proposer = Address.make(b, "Proposer", "i")
  const acceptor = Address.make(a, "Acceptor", "i")
  const says = (from: Address.Address, message: object) =>
    checker.observe({ _tag: "Sent", from, to: Address.make(b, "Learner", "i"), message })
  return { violations, checker, proposer, acceptor, says }
}

const first = { ballot: { round: 1, node: b }, value: "x" }
const higher = { round: 2, node: b }

it("The checker of Paxos: an acceptor may report an acceptance from before a crash after a higher promise", () => {
  const { acceptor, proposer, says, violations, checker } = watching()
  says(proposer, { _tag: "Accept", proposal: first })
  const cells = new Map<string, unknown>([["Acceptor.promised/i", first.ballot], ["Acceptor.accepted/i", first]])
  checker.loaded(a, { cells, logs: new Map() }, true)
  says(acceptor, { _tag: "Promise", ballot: higher, accepted: first })
  says(acceptor, { _tag: "Accepted", proposal: first })
  expect(violations).toEqual([])
})

it("The checker of Paxos: a disk may be ahead of the messages that its acceptor still has to send for one batch", () => {
  const { acceptor, proposer, says, violations, checker } = watching()
  says(proposer, { _tag: "Accept", proposal: first })
  says(proposer, { _tag: "Accept", proposal: { ballot: higher, value: "x" } })
  // Another role of the node restarts, after the sync of the batch and before the messages that wait for it have left.
  const cells = new Map<string, unknown>([["Acceptor.promised/i", higher], ["Acceptor.accepted/i", {
    ballot: higher,
    value: "x",
  }]])
  says(acceptor, { _tag: "Accepted", proposal: first })
  checker.loaded(a, { cells, logs: new Map() }, false)
  says(acceptor, { _tag: "Promise", ballot: higher, accepted: first })
  says(acceptor, { _tag: "Accepted", proposal: first })
  says(acceptor, { _tag: "Accepted", proposal: { ballot: higher, value: "x" } })
  expect(violations).toEqual([])
})

it("The checker of Paxos: an acceptor may not accept a lower ballot after a promise (PMS 2.2)", () => {
  const { acceptor, proposer, says, violations, checker } = watching()
  says(proposer, { _tag: "Accept", proposal: first })
  checker.loaded(a, { cells: new Map(), logs: new Map() }, true)
  says(acceptor, { _tag: "Promise", ballot: higher, accepted: null })
  says(acceptor, { _tag: "Accepted", proposal: first })
  expect(violations).toEqual(["Acceptor/i@a accepts 1.b after 2.b"])
})

it("The checker of Paxos: a proposer may pass on a Prepare, but may not make one with another node's ballot", () => {
  const { checker, proposer, says, violations } = watching()
  const prepare = { _tag: "Prepare", ballot: { round: 1, node: a } }
  checker.observe({ _tag: "Received", from: { ...proposer, node: a }, to: proposer, message: prepare })
  says(proposer, prepare)
  expect(violations).toEqual([])
  says(proposer, { _tag: "Prepare", ballot: { round: 2, node: a } })
  expect(violations).toEqual([expect.stringContaining("prepares 2.a")])
})
