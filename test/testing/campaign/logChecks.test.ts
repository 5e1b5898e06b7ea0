/** The direct checks of a log's days, on events that correct replicas never produce. */
import { describe, expect, it } from "@effect/vitest"
import * as Address from "../../../src/model/Address.ts"
import * as Log from "../../../src/model/Log.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import type { TraceEvent } from "../../../src/model/Trace.ts"
import { Decided, Leading, VoteLost, VoteRegained } from "../../../src/protocols/log/events.ts"
import { Confirm, Confirmed, Handover, ReadAt, ReadIndex } from "../../../src/protocols/log/messages.ts"
import { Blank } from "../../../src/protocols/log/ordered/rejoin.ts"
import { nothing } from "../../../src/protocols/log/state.ts"
import { raft } from "../../../src/protocols/raft/layer.ts"
import { Vote } from "../../../src/protocols/raft/state.ts"
import { Confirmations, Copies, Votes } from "../../../src/testing/campaign/log/replicaChecks.ts"
import { Situations } from "../../../src/testing/campaign/Situations.ts"
import { combineWatchers } from "../../../src/testing/campaign/watchedCluster.ts"

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
const slot = Slot.make(0)
const at = (node: NodeId) => Address.make(node, "Raft")

/** The violations after these events on three nodes. A number lets that many milliseconds pass. */
const violationsOf = (events: ReadonlyArray<TraceEvent | number>, leaseMs: number | null = null) => {
  const violations: Array<string> = []
  const stage = { situations: new Situations<string>([]), violated: (what: string) => void violations.push(what) }
  let nowMs = 0
  const settings = { members: [a, b, c], quorums: { phase1: 2, phase2: 2 }, leaseMs, maxDrift: 0, nowMs: () => nowMs }
  const watcher = combineWatchers(...[Copies, Votes, Confirmations].map((Check) => new Check(stage, raft, settings)))
  for (const event of events) {
    if (typeof event === "number") nowMs += event
    else watcher.observe(event)
  }
  return violations
}

const emits = (node: NodeId, event: unknown): TraceEvent => ({ _tag: "Emitted", self: at(node), event })
const leads = (node: NodeId, round: number) => emits(node, Leading({ ballot: { round, node } }))

/** A message that is sent, and arrives at once. */
const says = (from: NodeId, to: NodeId, message: unknown): ReadonlyArray<TraceEvent> =>
  (["Sent", "Received"] as const).map((_tag) => ({ _tag, from: at(from), to: at(to), message }))

describe("The copies of a decided slot", () => {
  /** A log with entries of these rounds. */
  const holds = (node: NodeId, rounds: ReadonlyArray<number>, whole = true): TraceEvent => {
    const log = Log.fromIterable(rounds.map((round) => ({ ballot: { round, node: a }, commands: ["x"] })))
    return { _tag: "Changed", self: at(node), state: { ...nothing, log, whole, term: 3 } }
  }
  const decides = emits(a, Decided({ slot, commands: ["x"] }))
  const decided = [holds(a, [1]), holds(b, [1]), holds(c, []), leads(a, 1), decides]
  const tooFew = ["slot 0 is decided and needs 2 copies, but these nodes lack it: b, c"]

  it("must stay a quorum", () => {
    expect(violationsOf(decided)).toEqual([])
    expect(violationsOf([...decided, holds(b, [])])).toEqual(tooFew)
  })

  it("may go with a disk, until its node votes again", () => {
    expect(violationsOf([...decided, holds(b, [], false), holds(b, [1])])).toEqual([])
    expect(violationsOf([...decided, holds(b, [], false), holds(b, [])])).toEqual(tooFew)
  })

  it("count only in logs that have reached the leader's round", () => {
    const ofRound3 = (rounds: ReadonlyArray<number>) =>
      violationsOf([holds(a, [1, 3]), holds(b, rounds), holds(c, []), leads(a, 3), decides])
    expect(ofRound3([1, 3])).toEqual([])
    expect(ofRound3([1])).toEqual([expect.stringMatching(/lack it or an entry of round 3: b, c$/)])
  })

  it("include every later leader's", () => {
    expect(violationsOf([...decided, leads(b, 2)])).toEqual([])
    expect(violationsOf([...decided, leads(c, 2)])).toEqual(["c leads in 2.c without the decided slot 0"])
  })
})

describe("The vote of a replica", () => {
  const votes = (to: NodeId, term: number) => says(c, to, Vote({ term, nonce: 0 }))

  it("goes to one node per round", () => {
    expect(violationsOf([...votes(a, 1), ...votes(a, 1), ...votes(b, 2)])).toEqual([])
    expect(violationsOf([...votes(a, 1), ...votes(b, 1)])).toEqual(["c votes for both a and b in round 1"])
    expect(violationsOf([...votes(a, 1), leads(c, 1)])).toEqual(["c votes for both a and c in round 1"])
  })

  it("is not spent by passing on the vote of another", () => {
    const vote = Vote({ term: 1, nonce: 0 })
    expect(violationsOf([...votes(a, 1), ...says(a, c, vote), ...says(c, b, vote)])).toEqual([])
  })

  it("comes back only when all others have answered", () => {
    const answeredBy = (...nodes: ReadonlyArray<NodeId>) => [
      emits(c, VoteLost({})),
      ...nodes.flatMap((node) => says(node, c, Blank({ nonce: 0 }))),
    ]
    const regains = emits(c, VoteRegained({}))
    expect(violationsOf([...answeredBy(a, b), regains, ...votes(a, 1)])).toEqual([])
    expect(violationsOf([...answeredBy(a, a), regains])).toEqual(["c votes again before all others have answered it"])
    expect(violationsOf([...answeredBy(a), ...votes(a, 1)])).toEqual([expect.stringMatching(/^c has no vote/)])
  })
})

describe("A confirmation", () => {
  const ballot = { round: 1, node: a }
  const confirmed = [
    ...says(a, b, Confirm({ ballot, chosen: slot, round: 0 })),
    ...says(b, a, Confirmed({ ballot, round: 0 })),
  ]
  const client = Address.make(a, "ReplicatedLog")
  const asks: TraceEvent = {
    _tag: "Sent",
    from: client,
    to: at(a),
    message: ReadIndex({ client, request: 7, askedMs: 0 }),
  }
  const answers: TraceEvent = { _tag: "Sent", from: at(a), to: client, message: ReadAt({ slot, requests: [7] }) }
  const unconfirmed = ["a answers a read with 1 of 2 confirmations"]

  it("serves reads that began before it, or within a lease after it", () => {
    expect(violationsOf([leads(a, 1), asks, 1, ...confirmed, answers])).toEqual([])
    expect(violationsOf([leads(a, 1), ...confirmed, 1, asks, answers])).toEqual(unconfirmed)
    expect(violationsOf([leads(a, 1), ...confirmed, 499, asks, answers], 500)).toEqual([])
    expect(violationsOf([leads(a, 1), ...confirmed, 501, asks, answers], 500)).toEqual(unconfirmed)
  })

  it("binds a follower for a lease, unless the leader hands over", () => {
    const votesAfter = (...events: ReadonlyArray<TraceEvent | number>) =>
      violationsOf([leads(a, 1), ...confirmed, ...events, ...says(b, c, Vote({ term: 2, nonce: 0 }))], 500)
    expect(votesAfter(499)).toEqual(["b votes in round 2 only 499 ms after it gave a lease of 500 ms"])
    expect(votesAfter(500)).toEqual([])
    expect(votesAfter(...says(a, b, Handover({ ballot, to: c })))).toEqual([])
  })
})
