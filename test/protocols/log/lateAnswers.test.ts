/** Answers that reach a candidate after it has asked another question. Simulated days seldom bring them about. */
import { describe, expect, it } from "vitest"
import { Promise } from "../../../src/protocols/multipaxos/messages.ts"
import { type Internal, makeReplica, type ViewstampedState } from "../../../src/protocols/viewstamped/mod.ts"
import { NewState } from "../../../src/protocols/viewstamped/state.ts"
import { Cluster } from "../multipaxos/Cluster.ts"
import { among, ballot, Replicas, slot } from "./Replicas.ts"

it("a candidate of Multi-Paxos counts no promise that answers an earlier life, even in the same ballot", () => {
  const cluster = new Cluster("abc")
  cluster.stand("a")
  const modeAfter = (nonce: number) => {
    cluster.receive("a", "b", Promise({ ballot: ballot(1, "a"), first: slot(0), entries: [], hasMore: false, nonce }))
    return cluster.state("a").mode._tag
  }
  expect([modeAfter(1), modeAfter(0)]).toEqual(["Candidate", "Leader"])
})

describe("a primary that fetches the latest log", () => {
  /** The log of `c`, the primary of view 2, after it has asked for slot 0 and has got this answer. */
  const logAfter = (view: number, first: number) => {
    const cluster = new Replicas<ViewstampedState, Internal>(makeReplica, "abc")
    cluster.elect("a")
    for (const command of "xyz") cluster.propose("b", command)
    cluster.deliver(among("a", "b"))
    cluster.propose("b", "w")
    cluster.deliver(among("a", "b"))
    cluster.lose(() => true)
    cluster.stand("a")
    cluster.deliver(({ message }) => message._tag !== "GetState")
    const entries = [{ ballot: ballot(1, "b"), commands: ["x"] }]
    cluster.receive("c", "a", NewState({ view, first: slot(first), entries }))
    return cluster.log("c")
  }

  it("takes the entries that it has asked for", () => expect(logAfter(2, 0)).toHaveLength(1))
  it("ignores entries that were sent for an earlier view", () => expect(logAfter(1, 0)).toEqual([]))
  it("ignores entries that begin at another slot", () => expect(logAfter(2, 1)).toEqual([]))
})
