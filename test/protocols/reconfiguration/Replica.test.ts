/** Which messages reach the replica of a view, step by step. */
import { describe, expect, it } from "vitest"
import * as Log from "../../../src/protocols/log/messages.ts"
import { leaderOf } from "../../../src/protocols/log/state.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import type { Protocol } from "../../../src/protocols/reconfiguration/Setup.ts"
import { ignore } from "../../../src/role/Role.ts"
import { ballot, clientOf, slot } from "../log/Replicas.ts"
import { brief, first, inView, Nodes, slotsOf, viewOf } from "./Nodes.ts"

const heartbeatOf = (leader: string) => Log.Heartbeat({ ballot: ballot(50, leader), chosen: slot(0) })

describe("a node that is not a member", () => {
  const proposal = (node: string) => Log.Propose({ client: clientOf(node), request: 7, command: "x" })
  const read = (node: string) => Log.ReadIndex({ client: clientOf(node), request: 8, askedMs: 0 })

  it("refuses the proposals and reads of its own client", () => {
    const nodes = new Nodes()
    nodes.ask("d", proposal("d"), read("d"), Log.Withdraw({ client: clientOf("d"), upTo: 7 }), Log.Resign({}))
    expect(nodes.answers.map(({ message }) => message)).toEqual([
      Log.ProposalRefused({ request: 7, reason: "NoLeader" }),
      Log.ReadRefused({ request: 8 }),
    ])
  })

  it("refuses nothing that was forwarded: the proposal may have come before, and the read is asked again", () => {
    const nodes = new Nodes()
    nodes.receive("d", "a", proposal("a"), read("a"))
    expect(nodes.answers).toEqual([{ to: clientOf("a"), message: Log.ProposalsUnresolved({ requests: [7] }) }])
  })

  it("keeps the snapshot of its service", () => {
    const nodes = new Nodes().join("d", viewOf(2, 3, "abc", "d"))
    nodes.ask("d", Log.Compact({ end: slot(2), parts: ["x"] }))
    expect(nodes.state("d").snapshot.end).toBe(2)
  })

  it("follows no leader", () => {
    const nodes = new Nodes()
    nodes.receive("d", "a", heartbeatOf("a"))
    expect(nodes.state("d").mode._tag).toBe("Standby")
  })
})

describe("a member of view 3", () => {
  it.each([
    ["follows a member of its view", "a", inView(3, heartbeatOf("a")), "a", []],
    ["ignores a learner", "d", inView(3, heartbeatOf("d")), null, []],
    ["ignores another protocol", "a", inView(3, heartbeatOf("a"), multiPaxos.name), null, []],
    ["tells a leader of view 2 about it", "a", inView(2, heartbeatOf("a")), null, ["Announce to a"]],
    ["tells a leader of view 1 about it", "a", heartbeatOf("a"), null, ["Announce to a"]],
    ["copies from a leader of view 4", "a", inView(4, heartbeatOf("a")), null, ["Fetch to a"]],
  ])("%s", (_, from, message, leader, answers) => {
    const nodes = new Nodes().join("b", viewOf(3, 2, "abc", "d"))
    expect(brief(nodes.hear("b", from, message))).toEqual(answers)
    expect(leaderOf(nodes.state("b"))).toBe(leader)
  })
})

it.each([[2, null], [3, "a"], [4, null]])(
  "a message of view %i that came early counts in no other view",
  (view, leader) => {
    const nodes = new Nodes()
    nodes.receive("b", "a", inView(view, heartbeatOf("a")), slotsOf(viewOf(3, 2, "abc"), 0, 2))
    expect([nodes.view("b"), leaderOf(nodes.state("b"))]).toEqual([3, leader])
  },
)

it.each([
  ["no view in view 1 of the first protocol, as nodes without views do", () => new Nodes(), undefined],
  ["view 1 of another protocol", () => new Nodes({}, { first: { ...first, protocol: multiPaxos.name } }), 1],
  ["a later view", () => new Nodes().join("b", viewOf(2, 1, "abc")), 2],
])("the messages of a replica name %s", (_, start, view) => {
  const nodes = start()
  const [sent] = nodes.sentBy(() => nodes.fire("b", "Election"))
  expect(sent?.message._tag).toBe("PreVote")
  expect(sent && "inView" in sent.message ? sent.message.inView : undefined).toBe(view)
})

it("a member of view 1 ignores a node without views that runs another protocol", () => {
  const nodes = new Nodes({}, { first: { ...first, protocol: multiPaxos.name } })
  expect([nodes.hear("b", "a", heartbeatOf("a")), leaderOf(nodes.state("b"))]).toEqual([[], null])
})

it("a node stops before a view whose protocol it does not know, and says why", () => {
  expect(() => new Nodes().join("b", { ...viewOf(2, 1, "abc"), protocol: "zab" })).toThrow(
    `view 2 runs "zab", which this program does not know: upgrade it`,
  )
})

it("a protocol whose handlers return only the fields that they know leaves the node in its view", () => {
  const forgetful: Protocol = {
    name: raft.name,
    engineOf: (options) => {
      const { role, ...engine } = raft.engineOf(options)
      const handle: typeof role.handle = function* (state, stimulus, context) {
        const next = { ...yield* role.handle(state, stimulus, context) ?? ignore(state) }
        for (const field of Object.keys(next)) if (!(field in role.fields)) Reflect.deleteProperty(next, field)
        return next
      }
      return { ...engine, role: { ...role, handle } }
    },
  }
  const nodes = new Nodes({}, { protocols: [forgetful] }).join("b", viewOf(2, 1, "abc"))
  nodes.receive("b", "a", inView(2, heartbeatOf("a")))
  expect([nodes.view("b"), leaderOf(nodes.state("b"))]).toEqual([2, "a"])
})
