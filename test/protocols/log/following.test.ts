/** Replicas between two leaders, step by step. */
import { expect, it } from "vitest"
import * as Address from "../../../src/model/Address.ts"
import { Handover } from "../../../src/protocols/log/messages.ts"
import { isPair } from "../../../src/protocols/log/pair.ts"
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
