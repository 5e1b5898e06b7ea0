/** What elections do beyond Figure 2, step by step. */
import { expect, it } from "vitest"
import { Compact } from "../../../src/protocols/log/messages.ts"
import { makeReplica, RequestVote } from "../../../src/protocols/raft/mod.ts"
import { Replicas, slot } from "../log/Replicas.ts"

/** From a candidate with an empty log. */
const request = (term: number) => RequestVote({ term, lastTerm: 0, end: slot(0), nonce: 0 })

/** `a` leads in term 1, and all have decided one entry. */
const led = () => {
  const cluster = new Replicas(makeReplica, "abc")
  cluster.elect("a")
  cluster.propose("a", "x")
  cluster.deliver()
  return cluster
}

it("a leader and its follower stay what they are when a request of their own term arrives late", () => {
  const cluster = led()
  for (const member of "ab") cluster.receive(member, "c", request(1))
  expect(cluster.state("a").mode._tag).toBe("Leader")
  expect(cluster.state("b").mode).toEqual({ _tag: "Follower", leader: "a" })
})

it("a leader that steps down for a candidate whom it refuses can stand again", () => {
  const cluster = led()
  cluster.receive("a", "c", request(2))
  expect(cluster.flying).toEqual([])
  expect(cluster.timers("a")).toEqual(["Election"])
})

it("a replica whose whole log is in its snapshot votes for no candidate that lacks those entries", () => {
  const cluster = led()
  cluster.ask("b", Compact({ end: slot(1), parts: ["x"] }))
  expect(cluster.log("b")).toEqual([])
  cluster.receive("b", "c", RequestVote({ ...request(2), end: slot(1) }))
  expect(cluster.flying).toEqual([])
})

it("a replica votes for nobody while a lease binds it", () => {
  const cluster = new Replicas(makeReplica, "abc", { lease: { durationMs: 100, maxClockDrift: 0.1 } })
  cluster.receive("a", "b", request(1))
  expect(cluster.state("a").votedFor).toBe(null)
  cluster.fire("a", "Lease")
  cluster.receive("a", "b", request(1))
  expect(cluster.state("a").votedFor).toBe("b")
})
