/** A replica that is told something impossible reports a violation, and changes nothing. */
import { describe, expect, it } from "vitest"
import { Log } from "../../../src/model/mod.ts"
import { stepDown } from "../../../src/protocols/log/following.ts"
import { Heartbeat } from "../../../src/protocols/log/mod.ts"
import { Append, Appended } from "../../../src/protocols/log/ordered/mod.ts"
import { Accept, Accepted } from "../../../src/protocols/multipaxos/messages.ts"
import * as PaxosCommit from "../../../src/protocols/paxos-commit/mod.ts"
import * as Paxos from "../../../src/protocols/paxos/mod.ts"
import { typed } from "../../../src/protocols/raft/layer.ts"
import * as Raft from "../../../src/protocols/raft/mod.ts"
import * as Viewstamped from "../../../src/protocols/viewstamped/mod.ts"
import { InvariantViolation, RoleDefect } from "../../../src/role/mod.ts"
import { Actor } from "../Actor.ts"
import { Cluster } from "../multipaxos/Cluster.ts"
import { among, ballot, id, options, Replicas, slot } from "./Replicas.ts"

/** The invariant that a step violates. */
const violationIn = (step: () => unknown): string => {
  try {
    step()
  } catch (thrown) {
    const error = thrown instanceof RoleDefect ? thrown.cause : thrown
    if (error instanceof InvariantViolation) return error.message
    throw thrown
  }
  return "none"
}

/** All replicas know that the leader has decided `x` in slot 0, in round 1. */
const decideX = (cluster: Pick<Cluster, "propose"> & { readonly deliver: () => void }, leader: string) => {
  cluster.propose(leader, "x")
  cluster.deliver()
}

describe("An ordered log", () => {
  const start = () => {
    const cluster = new Replicas(Raft.makeReplica, "abc")
    cluster.elect("a")
    decideX(cluster, "a")
    return cluster
  }
  const append = (round: number, node: string) =>
    Append({
      ballot: ballot(round, node),
      first: slot(0),
      round: 0,
      entries: [{ ballot: ballot(round, node), commands: ["y"] }],
      chosen: slot(0),
    })

  it("never truncates a decided slot", () => {
    const cluster = start()
    expect(violationIn(() => cluster.receive("b", "c", append(2, "c")))).toBe(
      "slot 0 is decided, but an entry of round 2 would replace it",
    )
    expect(cluster.log("b")).toEqual(["1:x"])
  })

  it("takes no second entry of one round for a slot", () => {
    expect(violationIn(() => start().receive("b", "a", append(1, "a")))).toBe(
      "round 1 has two different entries for slot 0",
    )
  })

  it("knows one leader per round, as a follower and as that leader", () => {
    for (const node of ["a", "b"]) {
      const heartbeat = Heartbeat({ ballot: ballot(1, "c"), chosen: slot(1) })
      expect(violationIn(() => start().receive(node, "c", heartbeat))).toBe("both a and c lead in round 1")
    }
  })

  it("counts no copy of an entry that the leader lacks", () => {
    const appended = Appended({ ballot: ballot(1, "a"), end: slot(2) })
    expect(violationIn(() => start().receive("a", "b", appended))).toContain("the leader's log is shorter")
  })

  it("never goes back to an earlier round", () => {
    const steps = stepDown({ ...start().state("b"), term: 2 }, ballot(1, "a"), typed.rulesOf(options(3)))
    expect(violationIn(() => [...steps])).toContain("would go back to the leadership 1.a")
  })

  it("does not start on a disk that lacks a decided slot", () => {
    expect(violationIn(() => start().crash("b", slot(2)))).toContain("the slots below 2 are decided")
  })
})

it("Viewstamped Replication: a new primary takes over no log with a gap", () => {
  const cluster = new Replicas(Viewstamped.makeReplica, "abc")
  cluster.elect("a")
  decideX(cluster, "b")
  cluster.propose("b", "y")
  cluster.deliver(among("a", "b"))
  cluster.lose(() => true)
  cluster.stand("c")
  const entries = [{ ballot: ballot(1, "b"), commands: ["y"] }]
  Object.assign(cluster.state("c"), { log: Log.empty() })
  const state = Viewstamped.NewState({ view: 2, first: slot(1), entries })
  expect(violationIn(() => cluster.receive("c", "a", state))).toBe(
    "entries from slot 1 on would leave a gap in the log",
  )
})

describe("Multi-Paxos", () => {
  const start = () => {
    const cluster = new Cluster("abc")
    cluster.elect("a")
    decideX(cluster, "a")
    return cluster
  }
  const accept = (round: number, node: string, command: string) =>
    Accept({ ballot: ballot(round, node), slot: slot(0), commands: [command], chosen: slot(0) })

  it("accepts in a decided slot only what is decided there", () => {
    expect(violationIn(() => start().receive("b", "c", accept(2, "c", "x")))).toBe("none")
    expect(violationIn(() => start().receive("b", "c", accept(2, "c", "y")))).toBe(
      "slot 0 is decided, but ballot 2.c proposes something else",
    )
  })

  it("accepts one proposal per ballot and slot", () => {
    expect(violationIn(() => start().receive("b", "a", accept(1, "a", "y")))).toBe(
      "ballot 1.a proposes two different things for slot 0",
    )
  })

  it("does not decide a missing entry as a no-op", () => {
    const cluster = start()
    cluster.propose("a", "y")
    Object.assign(cluster.state("a"), { log: Log.truncateFrom(cluster.state("a").log, 1) })
    const accepted = Accepted({ ballot: ballot(1, "a"), slot: slot(1) })
    expect(violationIn(() => cluster.receive("a", "b", accepted))).toContain("the log lacks slot 1")
  })
})

it("Paxos: an acceptor accepts one value per ballot", () => {
  const acceptor = new Actor(Paxos.Acceptor, "a", ["a", "b", "c"])
  const accept = (value: string) => () =>
    acceptor.hears("Proposer@b", Paxos.Accept({ proposal: { ballot: ballot(1, "b"), value } }))
  expect(["x", "x", "y"].map(accept).map(violationIn)).toEqual([
    "none",
    "none",
    "ballot 1.b proposes two different values",
  ])
})

it("Paxos Commit: an acceptor accepts one outcome per ballot", () => {
  const acceptor = new Actor(PaxosCommit.makeAcceptor([id("a")]), "a", ["a"])
  const accept = (a: "prepared" | "aborted") => () =>
    acceptor.hears("Leader@a", PaxosCommit.Phase2a({ proposal: { ballot: ballot(1, "a"), values: { a } } }))
  expect([accept("prepared"), accept("prepared"), accept("aborted")].map(violationIn)).toEqual([
    "none",
    "none",
    "ballot 1.a proposes two different outcomes",
  ])
})
