/** Cases that the checker of Multi-Paxos must report, and that never occur with correct replicas. */
import { describe, expect, it } from "@effect/vitest"
import * as Address from "../../../src/model/Address.ts"
import * as Ballot from "../../../src/model/Ballot.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as Slot from "../../../src/model/Slot.ts"
import type { TraceEvent } from "../../../src/model/Trace.ts"
import { Decided, Leading, Snapshotted } from "../../../src/protocols/log/events.ts"
import { Handover, Heartbeat } from "../../../src/protocols/log/messages.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/layer.ts"
import { Accept, Accepted, type Internal, Nack, Promise } from "../../../src/protocols/multipaxos/messages.ts"
import { logSituations as situations } from "../../../src/testing/campaign/claims.ts"
import { LogChecker } from "../../../src/testing/campaign/log/Checker.ts"
import { Situations } from "../../../src/testing/campaign/Situations.ts"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

const watching = (quorum = 1) => {
  const violations: Array<string> = []
  const stage = {
    situations: new Situations<string>(situations),
    violated: (what: string) => void violations.push(what),
  }
  return { violations, checker: new LogChecker(stage, multiPaxos, { phase1: quorum, phase2: quorum }) }
}

/** The violations after a leader has sent these messages to a peer. */
const violationsOf = (...said: ReadonlyArray<Internal>): ReadonlyArray<string> => {
  const { violations, checker } = watching()
  const [from, to] = [Address.make(a, "Replica"), Address.make(b, "Replica")]
  for (const message of said) checker.observe({ _tag: "Sent", from, to, message })
  return violations
}

const first = Ballot.above(Ballot.zero, a)
const later = Ballot.above(first, a)
const chosen = Slot.Slot.make(0)

describe("The checker of Multi-Paxos: a leader that has handed over", () => {
  it("may send nothing more as the leader of that ballot, because no lease relies on it any longer (handover.ts)", () => {
    const violations = violationsOf(Handover({ ballot: first, to: b }), Heartbeat({ ballot: first, chosen }))
    expect(violations).toEqual([expect.stringMatching(/^a handed over 1\.a, but then sent \{"_tag":"Heartbeat"/)])
  })

  it("may announce the handover to all others, and lead in a later ballot", () => {
    const handover = Handover({ ballot: first, to: b })
    expect(violationsOf(handover, handover, Heartbeat({ ballot: later, chosen }))).toEqual([])
  })
})

describe("The checker of Multi-Paxos: a new leader", () => {
  const violationsAfterVotesOf = (...voters: ReadonlyArray<NodeId>) => {
    const { violations, checker } = watching(3)
    const self = Address.make(a, "Replica")
    const message = Promise({ ballot: first, first: chosen, entries: [], hasMore: false })
    for (const node of voters) checker.observe({ _tag: "Received", from: { ...self, node }, to: self, message })
    checker.observe({ _tag: "Emitted", self, event: Leading({ ballot: first }) })
    return violations
  }

  it("decides a slot only once a quorum has accepted it in the leader's own ballot", () => {
    const violationsAfterAcceptanceIn = (ballot: Ballot.Ballot) => {
      const { violations, checker } = watching(2)
      const self = Address.make(a, "Replica")
      checker.observe({ _tag: "Emitted", self, event: Leading({ ballot: later }) })
      checker.observe({
        _tag: "Received",
        from: { ...self, node: b },
        to: self,
        message: Accepted({ ballot, slot: chosen }),
      })
      checker.observe({ _tag: "Emitted", self, event: Decided({ slot: chosen, commands: [] }) })
      return violations
    }
    expect(violationsAfterAcceptanceIn(first)).toEqual(["a takes slot 0 as chosen with 1 of 2 acceptances"])
    expect(violationsAfterAcceptanceIn(later)).toEqual([])
  })

  it("needs the votes of a quorum of different nodes", () => {
    expect(violationsAfterVotesOf(b, b)).toEqual(["a leads in 1.a with the votes of 2 nodes, but needs 3"])
    expect(violationsAfterVotesOf(b, NodeId.make("c"))).toEqual([])
  })
})

describe("The checker of Multi-Paxos: a snapshot that a replica has reported", () => {
  const end = Slot.Slot.make(153)
  const cells = new Map<string, unknown>([["Replica.snapshot/", { end: 124, length: 2, checksum: 703850869 }]])
  const contents = { cells, logs: new Map() }
  const told = () => {
    const { violations, checker } = watching()
    checker.observe({
      _tag: "Emitted",
      self: Address.make(a, "Replica"),
      event: Snapshotted({ end, first: end, parts: [] }),
    })
    return { violations, checker }
  }

  it("must be on its disk when its node starts", () => {
    const { violations, checker } = told()
    checker.loaded(a, contents, true)
    expect(violations).toEqual(["a had a snapshot of the slots below 153, but its disk has one of those below 124"])
  })

  it("may be missing when a later role of the node has read the disk", () => {
    const { violations, checker } = told()
    checker.loaded(a, contents, false)
    expect(violations).toEqual([])
  })
})

describe("The checker of Multi-Paxos: a relay", () => {
  const c = NodeId.make("c")
  const says = (from: NodeId, to: NodeId, message: object): ReadonlyArray<TraceEvent> =>
    (["Sent", "Received"] as const).map((_tag) => ({
      _tag,
      from: Address.make(from, "Replica"),
      to: Address.make(to, "Replica"),
      message,
    }))
  const emits = (event: object): TraceEvent => ({ _tag: "Emitted", self: Address.make(a, "Replica"), event })
  const violationsAfter = (...events: ReadonlyArray<TraceEvent | ReadonlyArray<TraceEvent>>) => {
    const { checker, violations } = watching(3)
    for (const event of events.flat()) checker.observe(event)
    return violations
  }
  const promise = (ballot: Ballot.Ballot) => Promise({ ballot, first: chosen, entries: [], hasMore: false })
  const accepted = () => Accepted({ ballot: first, slot: chosen })
  const promisesLater = says(b, a, promise(later))
  const goesBack = [expect.stringMatching(/^b promised 2\.a, but then sent/)]

  it("may pass on an Accept below its promise, but may not accept it", () => {
    const passesOn = says(b, c, Accept({ ballot: first, slot: chosen, commands: [], chosen }))
    expect(violationsAfter(promisesLater, passesOn)).toEqual([])
    expect(violationsAfter(promisesLater, passesOn, says(b, a, accepted()))).toEqual(goesBack)
  })

  it("may pass on an answer that it got in an envelope, but may not give the same answer itself", () => {
    const answer = accepted()
    const gets = says(c, b, { _tag: "Answers", answers: [{ answer }] })
    expect(violationsAfter(promisesLater, gets, says(b, a, answer))).toEqual([])
    expect(violationsAfter(promisesLater, gets, says(b, a, accepted()))).toEqual(goesBack)
  })

  it("does not promise the ballot of a refusal that it passes on", () => {
    const nack = Nack({ promised: later })
    expect(violationsAfter(says(c, b, nack), says(b, a, nack), says(b, a, accepted()))).toEqual([])
  })

  it("may carry acceptances to the leader, but only those that were given", () => {
    const [leads, decides] = [emits(Leading({ ballot: first })), emits(Decided({ slot: chosen, commands: [] }))]
    const [ofB, ofC, carries] = [says(b, b, accepted()), says(c, b, accepted()), says(b, a, { _tag: "Answers" })]
    const tooFew = (count: number) => [`a takes slot 0 as chosen with ${count} of 3 acceptances`]
    expect(violationsAfter(leads, ofB, ofC, carries, decides)).toEqual([])
    expect(violationsAfter(leads, ofB, carries, decides)).toEqual(tooFew(2))
    expect(violationsAfter(leads, ofB, ofC, decides)).toEqual(tooFew(1))
  })

  it("may carry votes to a candidate, but only those that were given", () => {
    const [ofB, ofC] = [says(b, a, promise(first)), says(c, b, promise(first))]
    const leads = [...says(b, a, { _tag: "Answers" }), emits(Leading({ ballot: first }))]
    expect(violationsAfter(ofB, ofC, leads)).toEqual([])
    expect(violationsAfter(ofB, leads)).toEqual(["a leads in 1.a with the votes of 2 nodes, but needs 3"])
  })
})
