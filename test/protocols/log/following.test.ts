/** Replicas between two leaders, step by step. */
import { expect, it } from "vitest"
import * as Address from "../../../src/model/Address.ts"
import { Handover, Heartbeat, Propose, ReadIndex } from "../../../src/protocols/log/messages.ts"
import { isPair } from "../../../src/protocols/log/quorums.ts"
import { Prepare } from "../../../src/protocols/multipaxos/messages.ts"
import { ballot, Cluster, id, options, slot } from "../multipaxos/Cluster.ts"

it("a follower that votes for a candidate reports that it has no leader any more", () => {
  const cluster = new Cluster("abc")
  cluster.elect("a")
  cluster.receive("b", "c", Prepare({ ballot: ballot(2, "c"), first: slot(0) }))
  expect(cluster.events("b")).toEqual([{ _tag: "Leaderless" }])
})

it("a replica that is asking for pre-votes goes on when it hears that its old leader has handed over to another", () => {
  const cluster = new Cluster("abc")
  cluster.elect("a")
  cluster.fire("b", "Election")
  cluster.fire("b", "Election")
  cluster.receive("b", "a", Handover({ ballot: ballot(1, "a"), to: id("c") }))
  expect(cluster.state("b").mode._tag).toBe("PreCandidate")
})

it("a follower with a vote passes on what another node has passed to it", () => {
  const cluster = new Cluster("abc")
  cluster.elect("a")
  const proposal = Propose({ client: Address.make(id("c"), "Client"), request: 1, command: "x" })
  cluster.receive("b", "c", proposal)
  expect(cluster.flying).toContainEqual({ from: "b", to: "a", message: proposal })
})

it("a replica without a vote passes on only its own node's requests, since its leader may be following it", () => {
  const cluster = new Cluster("abc", { rejoin: true })
  cluster.receive("b", "a", Heartbeat({ ballot: ballot(1, "a"), chosen: slot(0) }))
  const passedOn = (from: string) => {
    const client = Address.make(id(from), "Client")
    const before = cluster.flying.length
    cluster.receive("b", from, Propose({ client, request: 1, command: "x" }))
    cluster.receive("b", from, ReadIndex({ client, request: 2, askedMs: 0 }))
    return cluster.flying.slice(before).map(({ message }) => message._tag)
  }
  expect(passedOn("b")).toEqual(["Propose", "ReadIndex"])
  expect(passedOn("a")).toEqual([])
})

it("a founder that needs no other vote waits for no pre-votes, even in the first election", () => {
  const cluster = new Cluster("abc", { founds: true, quorums: { phase1: 1, phase2: 3 } })
  cluster.deliver()
  cluster.fire("a", "Election")
  expect(cluster.state("a").mode._tag).toBe("Leader")
})

it("members are a pair only if they are two, and both quorums take both", () => {
  const self = Address.make(id("a"), "Replica")
  const isPairWith = (names: string, phase1: number, phase2: number) =>
    isPair({ self, from: self, members: Array.from(names, id) }, { ...options(2), quorums: { phase1, phase2 } })
  expect(isPairWith("ab", 2, 2)).toBe(true)
  expect([isPairWith("abc", 2, 2), isPairWith("ab", 1, 2), isPairWith("ab", 2, 1)]).toEqual([false, false, false])
})
