import { expect, it } from "vitest"
import { type Ballot, Log } from "../../../src/model/mod.ts"
import { Heartbeat } from "../../../src/protocols/log/messages.ts"
import { Blank, Rejoin, Rejoined } from "../../../src/protocols/multipaxos/messages.ts"
import { among, ballot, Cluster, slot, to } from "./Cluster.ts"

const votes = (cluster: Cluster) => cluster.members.filter((node) => cluster.state(node).whole)

it("no member of a new cluster votes before it has heard from every other", () => {
  const cluster = new Cluster("abc", { founds: true })
  expect(votes(cluster)).toEqual([])
  cluster.deliver(among("a", "b"))
  expect(votes(cluster)).toEqual([])
  cluster.fire("c", "Rejoin")
  cluster.deliver()
  expect(votes(cluster)).toEqual(["a", "b", "c"])
  cluster.elect("b")
  cluster.propose("b", "x")
  cluster.deliver()
  expect(cluster.state("b").chosen).toBe(1)
})

it("new members never vote, even as a majority, if the others have voted before", () => {
  const cluster = new Cluster("abc", { founds: true })
  cluster.deliver()
  cluster.elect("a")
  cluster.propose("a", "x")
  cluster.deliver()
  cluster.wipe("b")
  cluster.wipe("c")
  cluster.deliver()
  for (const node of ["b", "c", "b", "c"]) {
    cluster.fire(node, "Rejoin")
    cluster.deliver()
  }
  expect(votes(cluster)).toEqual(["a"])
})

it("a new member that arrives after the first leader learns what it missed, and votes", () => {
  const cluster = new Cluster("abc", { founds: true })
  cluster.deliver((flight) => flight.message._tag === "Rejoin")
  cluster.deliver(to("a", "b"))
  cluster.lose(() => true)
  expect(votes(cluster)).toEqual(["a", "b"])
  cluster.stand("a")
  cluster.deliver(among("a", "b"))
  cluster.propose("a", "x")
  cluster.deliver(among("a", "b"))
  cluster.lose(() => true)
  cluster.fire("c", "Rejoin")
  cluster.deliver()
  expect(votes(cluster)).toEqual(["a", "b", "c"])
  expect([...cluster.state("c").log].flatMap(({ commands }) => commands)).toEqual(["x"])
})

it("a disk no longer counts as empty once its node has heard of a leader", () => {
  const cluster = new Cluster("abc", { founds: true })
  cluster.lose(() => true)
  cluster.receive("c", "b", Rejoin({ nonce: 0, first: slot(0) }))
  expect(cluster.flying.map(({ message }) => message)).toEqual([Blank({ nonce: 0 })])
  cluster.receive(
    "c",
    "a",
    Rejoined({ nonce: 0, promised: ballot(1, "a"), first: slot(0), entries: [], hasMore: false }),
  )
  cluster.receive("c", "b", Blank({ nonce: 0 }))
  expect(cluster.state("c").whole).toBe(false)
  expect(Log.length(cluster.state("c").log)).toBe(0)
})

it("a replica that has lost its disk ignores answers from empty disks, and does not claim to be empty itself", () => {
  const cluster = new Cluster("abc", { rejoin: true })
  cluster.lose(() => true)
  cluster.receive("c", "a", Blank({ nonce: 0 }), Rejoin({ nonce: 0, first: slot(0) }))
  cluster.receive("c", "b", Blank({ nonce: 0 }))
  expect(cluster.flying).toEqual([])
  expect(cluster.state("c").whole).toBe(false)
})

const blank = Blank({ nonce: 0 })

const answer = (promised: Ballot.Ballot) =>
  Rejoined({ nonce: 0, promised, first: slot(0), entries: [], hasMore: false })

const founding = (): Cluster => {
  const cluster = new Cluster("abc", { founds: true })
  cluster.lose(() => true)
  return cluster
}

it("a new member that follows a leader no longer says that its disk is empty, and founds no cluster", () => {
  const cluster = founding()
  cluster.receive("c", "a", blank, Heartbeat({ ballot: ballot(1, "a"), chosen: slot(0) }))
  cluster.receive("c", "b", blank, Rejoin({ nonce: 0, first: slot(0) }))
  expect(cluster.flying).toEqual([])
  expect(votes(cluster)).toEqual([])
})

it("a new member does not count that a disk was empty when it asked in an earlier life", () => {
  const cluster = founding()
  cluster.receive("c", "a", blank)
  cluster.receive("c", "b", Blank({ nonce: 1 }))
  expect(votes(cluster)).toEqual([])
})

it("a disk no longer counts as empty once its node has answered with a vote, in whatever order the answers arrive", () => {
  const whole = answer(ballot(1, "a"))
  for (const answers of [[blank, whole], [whole, blank]]) {
    const cluster = founding()
    cluster.receive("c", "b", ...answers)
    cluster.receive("c", "a", whole)
    expect(votes(cluster)).toEqual(["c"])
  }
})
