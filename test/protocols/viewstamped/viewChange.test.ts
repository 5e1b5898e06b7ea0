/** View changes, step by step ("Viewstamped Replication Revisited", section 4.2). */
import { expect, it } from "vitest"
import { Compact } from "../../../src/protocols/log/messages.ts"
import {
  GetState,
  type Internal,
  makeReplica,
  NewState,
  StartViewChange,
  type ViewstampedState,
} from "../../../src/protocols/viewstamped/mod.ts"
import { among, Replicas, slot, to } from "../log/Replicas.ts"

const start = (names = "abc") => new Replicas<ViewstampedState, Internal>(makeReplica, names, { maxTransfer: 2 })

/** `b` is the primary of view 1 and has decided these commands with `a`. The next primary, `c`, has none of them. */
const withoutC = (commands: string) => {
  const cluster = start()
  cluster.elect("a")
  for (const command of commands) {
    cluster.propose("b", command)
    cluster.deliver(among("a", "b"))
  }
  cluster.lose(() => true)
  return cluster
}

it("the members take turns as primary, whichever of them starts the view change", () => {
  const cluster = start()
  const primaries = ["c", "a", "b"].map((starter) => {
    cluster.elect(starter)
    return cluster.members.filter((member) => cluster.state(member).mode._tag === "Leader")
  })
  expect(primaries).toEqual([["b"], ["c"], ["a"]])
})

it("a replica reports to the new primary only once that one takes part in the view", () => {
  const cluster = start("abcde")
  const reports = () => cluster.flying.filter(({ message }) => message._tag === "DoViewChange")
  cluster.stand("a")
  cluster.deliver(among("a", "c", "d", "e"))
  expect(reports()).toEqual([])
  cluster.deliver(to("b"))
  cluster.deliver(to("a"))
  expect(reports()).toMatchObject([{ from: "a", to: "b" }])
})

it("a replica that has entered a view takes no entries of an earlier one, even after a restart", () => {
  const cluster = withoutC("")
  cluster.stand("a")
  cluster.crash("a")
  cluster.propose("b", "x")
  cluster.deliver(to("a"))
  expect(cluster.log("a")).toEqual([])
})

it("a new primary fetches the latest log in as many messages as it takes, and each part once", () => {
  const cluster = withoutC("vwxyz")
  const asked: Array<number> = []
  cluster.stand("a")
  cluster.deliver((flight) => {
    if (flight.message._tag === "GetState") asked.push(flight.message.first)
    return asked.length < 10 && among("a", "c")(flight)
  })
  expect(asked).toEqual([0, 2, 4])
  expect(cluster.log("c")).toEqual(["1:v", "1:w", "1:x", "1:y", "1:z", "2:"])
  expect(cluster.state("c").mode._tag).toBe("Leader")
})

it("a replica sends no entries if its log is not the one that it has reported", () => {
  const cluster = withoutC("xy")
  cluster.stand("a")
  cluster.lose(() => true)
  cluster.receive("a", "c", GetState({ view: 2, extent: { round: 1, end: slot(3) }, first: slot(0) }))
  expect(cluster.flying).toEqual([])
})

it("a replica sends no entries to the primary of an earlier view", () => {
  const cluster = withoutC("xy")
  cluster.stand("a")
  cluster.lose(() => true)
  cluster.receive("a", "b", GetState({ view: 1, extent: { round: 1, end: slot(2) }, first: slot(0) }))
  expect(cluster.flying).toEqual([])
})

it("a view does not begin if its primary lacks compacted entries, and the next view does", () => {
  const cluster = withoutC("xyz")
  cluster.ask("a", Compact({ end: slot(2), parts: ["xy"] }))
  cluster.stand("a")
  cluster.deliver(among("a", "c"))
  expect(cluster.state("c").mode._tag).toBe("Changing")
  cluster.stand("c")
  cluster.deliver(among("a", "c"))
  expect(cluster.state("a")).toMatchObject({ view: 3, mode: { _tag: "Leader" } })
  expect(cluster.state("c").snapshot.end).toBe(2)
})

it("a replica sends no entries if it has replaced some that are asked for by a snapshot", () => {
  const cluster = withoutC("xyz")
  cluster.ask("a", Compact({ end: slot(2), parts: ["xy"] }))
  cluster.stand("a")
  cluster.lose(() => true)
  cluster.receive("a", "c", GetState({ view: 2, extent: { round: 1, end: slot(3) }, first: slot(1) }))
  expect(cluster.flying).toEqual([])
})

it("a new primary does not ask again when an answer holds no entries", () => {
  const cluster = withoutC("x")
  cluster.stand("a")
  cluster.deliver((flight) => among("a", "c")(flight) && flight.message._tag !== "GetState")
  cluster.lose(() => true)
  cluster.receive("c", "a", NewState({ view: 2, first: slot(0), entries: [] }))
  expect(cluster.flying).toEqual([])
})

it("a new primary fetches from the first quorum, even if a later report names a later log", () => {
  const cluster = withoutC("x")
  cluster.propose("b", "y")
  cluster.stand("c")
  cluster.deliver(({ message }) => message._tag === "StartViewChange" || message._tag === "DoViewChange")
  expect(cluster.flying.filter(({ message }) => message._tag === "GetState")).toMatchObject([{ to: "a" }])
})

it("a view of five replicas begins with the reports of two others", () => {
  const cluster = start("abcde")
  cluster.stand("b")
  cluster.deliver(among("a", "b"))
  expect(cluster.state("b").mode._tag).toBe("Changing")
  cluster.deliver(among("b", "c"))
  expect(cluster.state("b").mode._tag).toBe("Leader")
})

it("if a view needs no report, its primary begins it at once, and no other replica does", () => {
  const cluster = new Replicas(makeReplica, "abc", { quorums: { phase1: 1, phase2: 3 } })
  for (const member of "ab") cluster.fire(member, "Election")
  expect(["a", "b"].map((member) => cluster.state(member).mode._tag)).toEqual(["Changing", "Leader"])
})

it("a replica answers a change to an earlier view with its own view, and asks for no reports", () => {
  const cluster = withoutC("")
  cluster.receive("a", "c", StartViewChange({ view: 0, nonce: 0 }))
  expect(cluster.flying).toEqual([{ from: "a", to: "c", message: StartViewChange({ view: 1, nonce: null }) }])
})

it("a replica stays in a view that has begun when the request for its report is repeated", () => {
  const cluster = withoutC("")
  cluster.receive("a", "b", StartViewChange({ view: 1, nonce: 0 }))
  expect(cluster.state("a").mode).toEqual({ _tag: "Follower", leader: "b" })
  expect(cluster.flying).toEqual([])
})

it("a replica enters no later view while a lease binds it", () => {
  const cluster = new Replicas(makeReplica, "abc", { lease: { durationMs: 100, maxClockDrift: 0.1 } })
  const request = StartViewChange({ view: 1, nonce: 0 })
  cluster.receive("a", "b", request)
  expect(cluster.state("a").view).toBe(0)
  cluster.fire("a", "Lease")
  cluster.receive("a", "b", request)
  expect(cluster.state("a").view).toBe(1)
})

it("a view does not begin if its primary is one of two members and has lost its disk", () => {
  const cluster = start("ab")
  cluster.wipe("b")
  cluster.lose(() => true)
  cluster.stand("a")
  cluster.deliver()
  expect(cluster.state("b")).toMatchObject({ view: 1, mode: { _tag: "Rejoining" } })
})
