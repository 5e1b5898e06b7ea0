/** The pieces of a copy, step by step: those that a node serves, and those that it takes. */
import { describe, expect, it } from "vitest"
import * as Log from "../../../src/model/Log.ts"
import * as Image from "../../../src/protocols/log/Image.ts"
import { CatchUp, Compact, Heartbeat, Part, type Received } from "../../../src/protocols/log/messages.ts"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import { Fetch, FetchedParts, FetchedSlots } from "../../../src/protocols/reconfiguration/state.ts"
import type * as Message from "../../../src/role/Message.ts"
import { among, ballot, slot } from "../log/Replicas.ts"
import { announcing, brief, entriesOf, Nodes, slotsOf, viewOf } from "./Nodes.ts"

const view = viewOf(2, 6, "abc", "d")

/** A snapshot with one letter per part, and a function that cuts a piece from it. */
const snapshotOf = (end: number, letters: string) => {
  const image = Image.of(slot(end), [...letters])
  const piece = (index: number, to = image.length) =>
    FetchedParts({ image, index, parts: [...letters.slice(index, to)] })
  return { image, piece }
}
const [early, late] = [snapshotOf(4, "wxyz"), snapshotOf(5, "WXYZ")]

const fetch = (first: number, received: Received | null = null) => Fetch({ first: slot(first), received })

const answersOf = (nodes: Nodes, name: string, from: string, ...messages: ReadonlyArray<Message.Any>) =>
  nodes.hear(name, from, ...messages).map(({ message }) => message)

/** The node has heard of a later view, and has asked a for its slots. */
const asking = (name: string, ...pieces: ReadonlyArray<Message.Any>): Nodes => {
  const nodes = new Nodes()
  nodes.hear(name, "a", announcing(2, 6), ...pieces)
  return nodes
}

describe("a node with the slots below 6 and a snapshot of those below 4", () => {
  it.each([
    ["serves its log from the first slot on", fetch(4), [slotsOf(view, 4, 6)]],
    ["says that there is no more", fetch(6), [slotsOf(view, 6, 6)]],
    ["does not answer a node that holds more, since that may be of a later view", fetch(7), []],
    ["serves the snapshot in place of earlier slots", fetch(3), [early.piece(0, 2)]],
    ["continues that snapshot", fetch(0, { image: early.image, length: 1 }), [early.piece(1, 2)]],
    ["does not continue another one", fetch(0, { image: late.image, length: 1 }), [early.piece(0, 2)]],
  ])("%s", (_, question, answers) => {
    const nodes = new Nodes().join("b", view)
    nodes.ask("b", Compact({ end: slot(4), parts: ["w", "x", "y", "z"] }))
    expect(answersOf(nodes, "b", "d", question)).toMatchObject(answers)
  })
})

it.each([[5, false], [6, true]])("a node that is asked for slot %i of 6 reports isLast: %s", (first, isLast) => {
  const nodes = new Nodes().join("b", view)
  nodes.hear("b", "d", fetch(first))
  expect(nodes.events("b").at(-1)).toEqual({ _tag: "Served", node: "d", first, received: null, isLast })
})

it("a node in view 1 serves nothing", () => {
  expect(new Nodes().hear("b", "d", fetch(0))).toEqual([])
})

describe("a copy of slots", () => {
  it("counts for a member only once it reaches the view of its source", () => {
    const nodes = asking("c")
    expect(answersOf(nodes, "c", "a", slotsOf(view, 0, 5, 6))).toEqual([fetch(5)])
    expect([nodes.view("c"), nodes.state("c").chosen]).toEqual([1, 0])
    expect(brief(nodes.hear("c", "a", slotsOf(view, 5, 6)))).not.toContain("Fetch to a")
    expect([nodes.view("c"), nodes.state("c").chosen]).toEqual([2, 6])
  })

  it("takes no piece twice", () => {
    const nodes = asking("c", slotsOf(view, 0, 3, 6), slotsOf(view, 0, 3, 6), slotsOf(view, 3, 6))
    expect([...nodes.state("c").log]).toEqual(entriesOf(0, 6))
  })

  it("asks one node at a time", () => {
    expect(asking("c").hear("c", "b", announcing(2, 6))).toEqual([])
  })

  it("ignores pieces that nobody waits for", () => {
    const nodes = new Nodes()
    expect(nodes.hear("c", "a", slotsOf(view, 0, 6), early.piece(0))).toEqual([])
    expect(nodes.view("c")).toBe(1)
  })

  it("from a member's own view does not replace the entries that it has accepted", () => {
    const nodes = new Nodes()
    const second = viewOf(2, 1, "abc")
    nodes.elect("a")
    nodes.seal("a", second)
    nodes.deliver(among(..."abc"))
    nodes.propose("a", "x")
    nodes.deliver(({ to }) => to === "b")
    const { chosen, current, log } = nodes.state("b")
    expect([current?.number, Log.last(log)?.commands, Log.endIndex(log) > chosen]).toEqual([2, ["x"], true])
    nodes.hear("b", "c", announcing(3, 9), slotsOf(second, chosen, chosen))
    expect(nodes.state("b").log).toBe(log)
  })
})

describe("a member whose copy has reached the view, but not its source", () => {
  const copying = () => asking("c", FetchedSlots({ ...slotsOf(view, 0, 7, 9), ballot: ballot(30, "a") }))
  const stands = (nodes: Nodes) => {
    const { chosen, mode } = nodes.state("c")
    return [nodes.view("c"), chosen, mode._tag, nodes.told("c").filter((tag) => tag === "Entered").length]
  }

  it("installs each piece as it comes, and starts its replica after the last", () => {
    const nodes = copying()
    expect(stands(nodes)).toEqual([2, 7, "Standby", 0])
    expect(answersOf(nodes, "c", "a", slotsOf(view, 7, 8, 9))).toEqual([fetch(8)])
    expect(stands(nodes)).toEqual([2, 8, "Standby", 0])
    nodes.hear("c", "a", slotsOf(view, 8, 9))
    expect(stands(nodes)).toEqual([2, 9, "Follower", 1])
  })

  it.each([
    ["its source falls silent", (nodes: Nodes) => nodes.fire("c", "Fetch")],
    ["it crashes", (nodes: Nodes) => nodes.crash("c")],
  ])("starts its replica if %s, in the leadership of that source", (_, happen) => {
    const nodes = copying()
    happen(nodes)
    expect(stands(nodes)).toEqual([2, 7, "Follower", 1])
    expect(nodes.state("c")).toMatchObject({ term: 30 })
  })

  it("takes the leadership of the last entry from a source of an earlier release, which names none", () => {
    const nodes = copying()
    const entries = [{ ballot: ballot(40, "b"), commands: [] }]
    nodes.hear("c", "a", FetchedSlots({ ...slotsOf(view, 7, 8, 9), entries }))
    expect(nodes.state("c")).toMatchObject({ term: 40 })
  })
})

describe("a new node", () => {
  it("installs each piece as it comes, and enters the view when it reaches it", () => {
    const nodes = asking("d", slotsOf(view, 0, 3, 6))
    expect([nodes.view("d"), nodes.state("d").chosen]).toEqual([1, 3])
    nodes.hear("d", "a", slotsOf(view, 3, 6))
    expect([nodes.view("d"), nodes.state("d").chosen]).toEqual([2, 6])
    expect(nodes.told("d")).toContain("Entered")
  })

  it("does not act on a copied seal after a crash: an earlier one, in the snapshot, may have won", () => {
    const entries = [{ ballot: ballot(1, "a"), commands: [Seal.make(viewOf(2, 0, "d"))] }]
    const nodes = asking("d", early.piece(0), FetchedSlots({ ...slotsOf(view, 4, 5, 6), entries }))
    nodes.crash("d")
    expect([nodes.view("d"), nodes.state("d").chosen]).toEqual([1, 5])
  })
})

describe("a learner", () => {
  it("asks for more until its source has nothing new", () => {
    const nodes = new Nodes().join("d", view)
    expect(answersOf(nodes, "d", "a", slotsOf(view, 6, 8))).toEqual([fetch(8)])
    expect(answersOf(nodes, "d", "a", slotsOf(view, 8, 8))).toEqual([])
    expect(nodes.state("d").chosen).toBe(8)
  })

  it("installs no slots of a later view before it enters that view", () => {
    const nodes = new Nodes().join("d", view)
    nodes.hear("d", "a", slotsOf(viewOf(4, 12, "abc", "d"), 6, 10, 12))
    expect([nodes.view("d"), nodes.state("d").chosen]).toEqual([2, 6])
  })

  it("passes on the latest leadership of its sources", () => {
    const nodes = new Nodes().join("d", view)
    nodes.hear("d", "a", FetchedSlots({ ...slotsOf(view, 6, 8), ballot: ballot(30, "a") }))
    nodes.hear("d", "b", FetchedSlots({ ...slotsOf(view, 8, 8), ballot: ballot(20, "b") }))
    expect(answersOf(nodes, "d", "c", fetch(8))).toMatchObject([{ ballot: { round: 30 } }])
  })
})

describe("a copy of a snapshot", () => {
  const partsAt = (nodes: Nodes, name: string) => Image.partsOf(nodes.state(name)).join("")

  it("takes each part once, and then the slots after it", () => {
    const nodes = asking("d")
    const rest = fetch(0, { image: early.image, length: 2 })
    expect(answersOf(nodes, "d", "a", early.piece(0, 2), early.piece(0, 2))).toEqual([rest])
    expect(answersOf(nodes, "d", "a", early.piece(2))).toMatchObject([{ first: 4 }])
    nodes.hear("d", "a", slotsOf(view, 4, 6))
    expect([partsAt(nodes, "d"), ...nodes.state("d").log]).toEqual(["wxyz", ...entriesOf(4, 6)])
  })

  it.each([["starts again with a new snapshot of its source", "a", 1], [
    "ignores the snapshot of another node",
    "b",
    0,
  ]])(
    "%s",
    (_, from, questions) => {
      const answers = answersOf(asking("d", early.piece(0, 2)), "d", from, late.piece(0, 1))
      expect(answers).toEqual(Array(questions).fill(fetch(0, { image: late.image, length: 1 })))
    },
  )

  it("ignores a snapshot of slots that it has", () => {
    expect(asking("d", slotsOf(view, 0, 5, 6)).hear("d", "a", early.piece(0))).toEqual([])
  })

  it("is dropped if it arrives damaged, and begins again", () => {
    const nodes = asking("d", FetchedParts({ ...early.piece(0), parts: [..."wxy?"] }))
    expect(nodes.told("d")).toEqual(["SnapshotRefused"])
    nodes.fire("d", "Fetch")
    expect(answersOf(nodes, "d", "b", announcing(2, 6))).toEqual([fetch(0)])
  })

  it("is not installed in part if another node supplies the slots", () => {
    const nodes = asking("d", early.piece(0, 2), slotsOf(view, 0, 6))
    expect([partsAt(nodes, "d"), ...nodes.state("d").log]).toEqual(["", ...entriesOf(0, 6)])
  })

  it("is not installed if the node has decided more meanwhile", () => {
    const nodes = asking("c", snapshotOf(1, "w").piece(0))
    nodes.elect("a")
    for (const command of "xyz") nodes.propose("a", command)
    nodes.deliver()
    nodes.fire("a", "Heartbeat")
    nodes.deliver()
    expect(nodes.state("c").chosen).toBeGreaterThan(1)
    nodes.hear("c", "a", slotsOf(view, 1, 6))
    expect([nodes.view("c"), partsAt(nodes, "c")]).toEqual([2, ""])
  })

  it.each(["c", "d"])("is written as it arrives, and %s continues it after a crash", (name) => {
    const nodes = asking(name, early.piece(0, 2))
    nodes.crash(name)
    expect(answersOf(nodes, name, "b", announcing(2, 6))).toEqual([fetch(0, { image: early.image, length: 2 })])
  })

  it("is not fetched again after a crash once it is complete", () => {
    const nodes = asking("c", early.piece(0))
    nodes.crash("c")
    expect(answersOf(nodes, "c", "b", announcing(2, 6))).toEqual([fetch(4)])
  })

  it("is not installed if the node has decided exactly its slots meanwhile", () => {
    const nodes = asking("c", snapshotOf(1, "w").piece(0))
    nodes.elect("a")
    nodes.propose("a", "x")
    nodes.deliver()
    expect(nodes.state("c").chosen).toBe(1)
    nodes.hear("c", "a", slotsOf(view, 1, 6))
    expect([nodes.view("c"), partsAt(nodes, "c")]).toEqual([2, ""])
  })

  it("begins with a late answer too, if it has no parts yet", () => {
    const nodes = asking("d")
    nodes.fire("d", "Fetch")
    expect(answersOf(nodes, "d", "a", early.piece(0, 2))).toEqual([fetch(0, { image: early.image, length: 2 })])
  })

  it("does not start again with a piece from the middle of another one", () => {
    const nodes = asking("d", early.piece(0, 2), late.piece(2), early.piece(2), slotsOf(view, 4, 6))
    expect(partsAt(nodes, "d")).toBe("wxyz")
  })

  describe("beside the leader of a member's old view", () => {
    const ofLeader = snapshotOf(2, "pq").image
    const part = (image: Image.Image, text: string) => Part({ ballot: ballot(1, "b"), image, index: 0, part: text })
    const arriving = (nodes: Nodes) => nodes.state("c").incoming?.image.end

    it("gives way to the leader's snapshot, until that leader is silent", () => {
      const nodes = asking("c", early.piece(0, 2))
      nodes.hear("c", "b", part(ofLeader, "p"))
      nodes.hear("c", "a", early.piece(0, 2))
      expect(arriving(nodes)).toBe(2)
      nodes.fire("c", "Election")
      nodes.hear("c", "a", early.piece(0, 2))
      expect(arriving(nodes)).toBe(4)
    })

    it("starts again with a new snapshot of its source while the leader sends none", () => {
      const nodes = asking("c", early.piece(0, 2))
      nodes.hear("c", "b", Heartbeat({ ballot: ballot(1, "b"), chosen: slot(0) }))
      nodes.hear("c", "a", late.piece(0, 2))
      expect(arriving(nodes)).toBe(5)
    })

    it("starts again if it was complete, and the leader's has taken its place", () => {
      const nodes = asking("c", early.piece(0))
      nodes.hear("c", "b", part(ofLeader, "p"))
      expect(answersOf(nodes, "c", "a", slotsOf(view, 4, 6))).toEqual([fetch(0, { image: ofLeader, length: 1 })])
      expect(nodes.view("c")).toBe(1)
    })

    it("is not installed for a part of another snapshot, but for one of the same", () => {
      const nodes = asking("c", early.piece(0))
      nodes.hear("c", "b", part(Image.of(slot(0), ["none"]), "none"))
      expect(partsAt(nodes, "c")).toBe("")
      const heartbeat = Heartbeat({ ballot: ballot(1, "b"), chosen: slot(4) })
      expect(answersOf(nodes, "c", "b", heartbeat)).toEqual([CatchUp({ first: slot(0), received: null })])
      nodes.hear("c", "b", part(early.image, "w"))
      expect(partsAt(nodes, "c")).toBe("wxyz")
    })
  })
})

it.each([["no part", 0, []], ["part", 3, [early.piece(0, 2)]]])(
  "a node that holds %s of a snapshot asks a silent source %i more times, and then another",
  (_, times, pieces) => {
    const nodes = asking("d", ...pieces)
    const timeOut = () => brief(nodes.sentBy(() => nodes.fire("d", "Fetch")))
    expect(Array.from({ length: times + 1 }, timeOut)).toEqual([...Array(times).fill(["Fetch to a"]), []])
    expect(brief(nodes.hear("d", "b", announcing(2, 6)))).toEqual(["Fetch to b"])
  },
)
