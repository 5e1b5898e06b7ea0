/** The checks on the days of views, each with events that break it. */
import { expect, it } from "vitest"
import * as Address from "../../../src/model/Address.ts"
import type { TraceEvent } from "../../../src/model/Trace.ts"
import { Decided, Following, Snapshotted, VoteLost } from "../../../src/protocols/log/events.ts"
import { PreVoted, ProposalRefused, Propose } from "../../../src/protocols/log/messages.ts"
import { Follower } from "../../../src/protocols/log/state.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import * as Setup from "../../../src/protocols/reconfiguration/Setup.ts"
import { Entered, Report } from "../../../src/protocols/reconfiguration/state.ts"
import { BareViewChecker, situations } from "../../../src/testing/campaign/node/ViewChecker.ts"
import { Situations } from "../../../src/testing/campaign/Situations.ts"
import { ballot, id, options, slot } from "../../protocols/log/Replicas.ts"
import { first, inView, Nodes, viewOf } from "../../protocols/reconfiguration/Nodes.ts"

/** An event, or the start of b on an empty disk. */
type Step = TraceEvent | "new disk"

const [a, b] = [Address.make(id("a"), "Replica"), Address.make(id("b"), "Replica")]
const fresh = new Nodes().state("b")

const emits = (event: object): Step => ({ _tag: "Emitted", self: b, event })
const sends = (message: object): Step => ({ _tag: "Sent", from: b, to: a, message })
const receives = (message: object): Step => ({ _tag: "Received", from: a, to: b, message })
const becomes = (changes: object, self = b): Step => ({ _tag: "Changed", self, state: { ...fresh, ...changes } })

const enters = (view: number) => emits(Entered({ view: viewOf(view, view, "abc") }))
const follows = emits(Following({ ballot: ballot(1, "a") }))
const decides = (at: number, ...commands: ReadonlyArray<string>) => emits(Decided({ slot: slot(at), commands }))
const snapshots = (end: number) => emits(Snapshotted({ first: slot(0), end: slot(end), parts: [] }))
const reports = (disk: number) =>
  sends(Report({ nonce: 0, view: 1, chosen: slot(0), disk, votes: true, address: "b", copied: null }))
const leads = (term: number, chosen: number) => becomes({ term, chosen, mode: { _tag: "Leader" } }, a)
const followsA = (term: number) => becomes({ term, mode: Follower({ leader: id("a") }) })
const proposal = receives(Propose({ client: a, request: 0, command: "x" }))

const violationsOf = (steps: ReadonlyArray<Step>): ReadonlyArray<string> => {
  const violations: Array<string> = []
  const stage = { situations: new Situations<string>(situations), violated: (what: string) => violations.push(what) }
  const checker = new BareViewChecker(
    stage,
    Setup.make({ protocols: [raft], first, address: "" }, options(3)),
    () => {},
  )
  for (const step of ["new disk" as const, ...steps]) {
    if (step === "new disk") checker.loaded(b.node, { cells: new Map(), logs: new Map() })
    else checker.observe(step)
  }
  return violations
}

it.each<readonly [string, ReadonlyArray<Step>]>([
  ["went back from view 3 to view 2", [enters(3), enters(2)]],
  ["votes without a recovery", [enters(2), "new disk", enters(2), follows]],
  ["reports one disk as 1 and as 2", [reports(1), reports(2)]],
  ["reports two disks as 1", [reports(1), "new disk", reports(1)]],
  ["has not led view 1 in round 2", [leads(1, 0), followsA(2)]],
  ["went back from round 2 to round 1", [becomes({ term: 2 }), becomes({ term: 1 })]],
  ["no leader has decided it", [leads(1, 1), becomes({ term: 1, chosen: 2 })]],
  ["decided in round 2, but would follow round 1", [leads(2, 1), becomes({ term: 1, chosen: 1 })]],
  ["sends a message of view 1", [enters(2), sends(PreVoted({ nonce: 0 }))]],
  ["acts on a message of view 2", [leads(1, 0), becomes({}), receives(inView(2, PreVoted({ nonce: 0 }))), followsA(1)]],
  ["decided more often than it was received", [proposal, decides(0, "x"), decides(1, "x")]],
  ["refuses a command that a has forwarded", [sends(ProposalRefused({ request: 0, reason: "NoLeader" }))]],
  ["decides slot 2 instead of 1", [decides(0), decides(2)]],
  ["went back to the slots below 1", [snapshots(2), snapshots(1)]],
])("a day fails with: %s", (violation, steps) => {
  expect(violationsOf(steps.slice(0, -1))).toEqual([])
  expect(violationsOf(steps)).toEqual([expect.stringContaining(violation)])
})

it("a member may follow on a new disk once it has given up its vote", () => {
  expect(violationsOf([enters(2), "new disk", enters(2), emits(VoteLost({})), follows])).toEqual([])
})
