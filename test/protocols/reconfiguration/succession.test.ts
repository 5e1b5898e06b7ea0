/** How a node leaves a view, enters the next and restarts, step by step. */
import { describe, expect, it } from "vitest"
import * as Log from "../../../src/model/Log.ts"
import { Heartbeat } from "../../../src/protocols/log/messages.ts"
import { Append } from "../../../src/protocols/log/ordered/state.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import { isInView, type State } from "../../../src/protocols/reconfiguration/state.ts"
import * as Message from "../../../src/role/Message.ts"
import { among, ballot, id, slot } from "../log/Replicas.ts"
import { entriesOf, first, Nodes, slotsOf, viewOf } from "./Nodes.ts"

describe("a change", () => {
  it.each(["raft", "multi-paxos", "viewstamped"])("to %s elects the candidate without a timeout", (protocol) => {
    const nodes = new Nodes()
    nodes.elect("a")
    nodes.seal("a", { ...viewOf(2, 0, "abc"), protocol, candidate: id("b") })
    nodes.deliver(among(..."abc"))
    expect([nodes.view("b"), nodes.state("b").mode._tag]).toEqual([2, "Leader"])
    nodes.crash("b")
    expect(nodes.state("b").current).toMatchObject({ number: 2, protocol })
  })

  it("drops the void entry that brings a follower the decision of the seal", () => {
    const nodes = new Nodes()
    nodes.elect("a")
    const start = nodes.state("a").chosen + 1
    nodes.seal("a", viewOf(2, 0, "abc"))
    nodes.deliver(({ to }) => to === "b")
    const [next] = nodes.sentBy(() => nodes.propose("a", "void"))
    if (next === undefined || !Message.is(Append, next.message)) return expect.unreachable("a has sent no entry")
    nodes.receive("b", "a", Append({ ...next.message, chosen: slot(start) }))
    expect(nodes.state("b")).toMatchObject({ current: { number: 2, start }, log: { endIndex: start } })
  })

  it("ends with a heartbeat of the old leader, and of nobody else", () => {
    const nodes = new Nodes()
    nodes.elect("a")
    nodes.seal("a", viewOf(2, 0, "abc"))
    nodes.deliver(among("a", "b", "c"))
    const beatsOf = (name: string) =>
      nodes.outputs(name).filter((output) =>
        output._tag === "Send" && Message.is(Heartbeat, output.message) && !isInView(output.message)
      )
    expect(Array.from("bc", beatsOf)).toEqual([[], []])
    expect(beatsOf("a")).toMatchObject([{ to: { node: "b" } }, { to: { node: "c" } }])
  })
})

describe("the number of a disk", () => {
  const disksOf = (nodes: Nodes) => Array.from("ad", (name) => nodes.state(name).disk)

  it("is 0 for a founder that has not lost one, and drawn for any other node", () => {
    expect([disksOf(new Nodes()), disksOf(new Nodes({ rejoin: true }))]).toEqual([[0, 1], [1, 1]])
  })

  it.each([false, true])("outlasts restarts and views (rejoin: %s)", (rejoin) => {
    const nodes = new Nodes({ rejoin })
    const before = disksOf(nodes)
    nodes.drawn = 7
    for (const name of "ad") {
      nodes.crash(name)
      nodes.join(name, viewOf(2, 1, "bad"))
    }
    expect(disksOf(nodes)).toEqual(before)
  })
})

describe("a member that enters a view", () => {
  const view = viewOf(2, 1, "abc")
  const onNewDisk = { ...view, members: view.members.map((member) => ({ ...member, disk: 1 })) }

  it.each([
    ["keeps its vote on the disk that the view names", {}, view, true, []],
    ["loses its vote on another disk", {}, onNewDisk, false, ["VoteLost"]],
    ["gets its vote back if the view names its new disk", { rejoin: true }, onNewDisk, true, ["VoteRegained"]],
    ["gets no vote if the view names its old disk", { rejoin: true }, view, false, ["VoteLost"]],
    ["gets no vote as a founder that never had one, since it may have lost a disk", { founds: true }, view, false, [
      "VoteLost",
    ]],
  ])("%s", (_, settings, view, whole, events) => {
    const nodes = new Nodes(settings).join("b", view)
    expect(nodes.state("b").whole).toBe(whole)
    expect(nodes.told("b").filter((tag) => tag.startsWith("Vote"))).toEqual(events)
  })
})

describe("after a restart", () => {
  it("a node is in its view, although its log holds no seal", () => {
    const nodes = new Nodes().join("b", viewOf(2, 1, "abc"))
    nodes.crash("b")
    expect(nodes.view("b")).toBe(2)
  })

  it("a member does not take the entries that it has accepted for decided", () => {
    const nodes = new Nodes()
    nodes.elect("a")
    const { chosen } = nodes.state("a")
    nodes.propose("a", "x")
    nodes.crash("a")
    expect(nodes.state("a").chosen).toBe(chosen)
  })

  it("a learner reports all that it has copied, although `chosen` was not written", () => {
    const view = viewOf(2, 1, "abc", "d")
    const nodes = new Nodes().join("d", view)
    nodes.hear("d", "a", slotsOf(view, 1, 3))
    nodes.crash("d", slot(1))
    expect(nodes.told("d").filter((tag) => tag === "Decided")).toHaveLength(3)
  })

  it("a node refuses another protocol for view 1", () => {
    const nodes = new Nodes()
    const other = new Nodes({}, { first: { ...first, protocol: multiPaxos.name } })
    expect(() => other.found(nodes.state("a"))).toThrow(
      "the disk is in view 1 of raft: start the node with that protocol",
    )
  })
})

describe("the disk of a program without views", () => {
  /** The state of a member that has taken part in an election, as such a program leaves it. */
  const old = (): State => {
    const nodes = new Nodes()
    nodes.elect("a")
    return { ...nodes.state("b"), firstProtocol: "" }
  }

  it("belongs to the first protocol", () => {
    const other = new Nodes({}, { first: { ...first, protocol: multiPaxos.name } })
    expect(() => other.found(old())).toThrow("the disk is in view 1 of raft")
  })

  it("is cut at a seal that it has passed", () => {
    const seal = { ballot: ballot(1, "a"), commands: [Seal.make(viewOf(2, 0, "abc"))] }
    const nodes = new Nodes()
    nodes.found({ ...old(), log: Log.fromIterable([...entriesOf(0, 1), seal, ...entriesOf(2, 4)]), chosen: slot(4) })
    expect(nodes.state("b")).toMatchObject({ current: { number: 2, start: 2 }, chosen: 2, log: { endIndex: 2 } })
    expect(nodes.told("b").filter((tag) => tag === "Decided")).toHaveLength(2)
  })
})
