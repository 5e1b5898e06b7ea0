/** What nodes tell each other about their views, step by step. */
import { describe, expect, it } from "vitest"
import * as Image from "../../../src/protocols/log/Image.ts"
import { FetchedParts, Poll } from "../../../src/protocols/reconfiguration/state.ts"
import { clientOf, slot } from "../log/Replicas.ts"
import { announcing, brief, Nodes, slotsOf, viewOf } from "./Nodes.ts"

describe("the gossip of a view", () => {
  const gossipOf = (nodes: Nodes, name: string) => brief(nodes.sentBy(() => nodes.fire(name, "Gossip")))

  it("reaches a learner from a follower", () => {
    expect(gossipOf(new Nodes().join("b", viewOf(2, 1, "ab", "d")), "b")).toEqual(["Announce to a", "Announce to d"])
  })

  it("reaches a learner from the leader if there is no follower", () => {
    const nodes = new Nodes().join("a", viewOf(2, 1, "a", "d"))
    expect([nodes.state("a").mode._tag, ...gossipOf(nodes, "a")]).toEqual(["Leader", "Announce to d"])
  })

  it("does not exist in view 1, where some nodes may have no views", () => {
    const nodes = new Nodes()
    expect([...nodes.flying, ...nodes.timers("a").filter((timer) => timer === "Gossip")]).toEqual([])
  })
})

it.each([
  ["a member tells a node that is behind", "b", announcing(2, 1), ["Announce to a"]],
  ["a member leaves it to its protocol to catch up within the view", "b", announcing(3, 9), []],
  ["a member copies a later view", "b", announcing(4, 9), ["Fetch to a"]],
  ["a member copies a later view, although that has removed it", "b", announcing(4, 9, false), ["Fetch to a"]],
  ["a learner copies from a node that holds more", "d", announcing(3, 3), ["Fetch to a"]],
  ["a learner does not copy from a node that holds the same", "d", announcing(3, 2), []],
  ["a removed node copies no more", "c", announcing(4, 9, false), []],
  ["a removed node copies a view that lists it again", "c", announcing(4, 9), ["Fetch to a"]],
])("after an announcement, %s", (_, name, announcement, answers) => {
  const view = viewOf(3, 2, "ab", "d")
  const nodes = new Nodes().join(name, view)
  // This ends the learner's copy.
  nodes.hear(name, "e", slotsOf(view, 2, 2))
  expect(brief(nodes.hear(name, "a", announcement))).toEqual(answers)
})

describe("a poll", () => {
  const poll = Poll({ client: clientOf("a"), nonce: 5 })
  const reportOf = (nodes: Nodes, name: string) => {
    nodes.receive(name, "a", poll)
    return nodes.answers.at(-1)?.message
  }

  it("is passed on by the client's node alone", () => {
    const nodes = new Nodes()
    expect(brief(nodes.sentBy(() => nodes.ask("a", poll)))).toEqual(["Poll to b", "Poll to c"])
    expect(nodes.hear("b", "a", poll)).toEqual([])
    expect(nodes.answers).toMatchObject([{ message: { nonce: 5, view: 1 } }, { message: { nonce: 5, view: 1 } }])
  })

  it("finds a vote only at a member that has not lost its disk", () => {
    const nodes = new Nodes()
    nodes.wipe("c")
    expect(Array.from("bcd", (name) => reportOf(nodes, name))).toMatchObject(
      [true, false, false].map((votes) => ({ votes, copied: null })),
    )
  })

  it("shows how much of a snapshot has arrived", () => {
    const nodes = new Nodes()
    const image = Image.of(slot(5), [..."wxyz"])
    nodes.receive("d", "b", announcing(2, 9), FetchedParts({ image, index: 0, parts: ["w"] }))
    expect(reportOf(nodes, "d")).toMatchObject({ copied: 25 })
  })
})
