import { Schema } from "effect"
import { describe, expect, it } from "vitest"
import { CatchUp, Compact } from "../../../../src/protocols/log/messages.ts"
import { Append, Appended } from "../../../../src/protocols/log/ordered/state.ts"
import { type Internal, makeReplica, type RaftState } from "../../../../src/protocols/raft/mod.ts"
import * as Viewstamped from "../../../../src/protocols/viewstamped/mod.ts"
import { among, ballot, Replicas, slot, to } from "../Replicas.ts"

const isAppend = Schema.is(Append.schema)
const digits = Array.from("0123456789")
const old = ballot(1, "b")
const inherited = (chosen: number) =>
  Append({
    ballot: old,
    first: slot(0),
    round: 0,
    entries: digits.map((command) => ({ ballot: old, commands: [command] })),
    chosen: slot(chosen),
  })

/** Three replicas. A slot holds one command, and a message two slots. */
const three = () =>
  new Replicas<RaftState, Internal>(makeReplica, "abc", {
    maxTransfer: 2,
    maxBatch: 1,
    window: 20,
    maxPending: 20,
    nonces: 1_000,
  })

describe("a new leader decides inherited entries that fill many messages, without waiting for a heartbeat", () => {
  it("if its followers lack them", () => {
    const cluster = three()
    cluster.receive("a", "b", inherited(0))
    cluster.elect("a")
    expect(cluster.state("a").chosen).toBe(digits.length + 1)
  })

  it("if its followers have decided the first of them", () => {
    const cluster = three()
    cluster.receive("a", "b", inherited(0))
    cluster.receive("c", "b", inherited(4))
    cluster.stand("a")
    cluster.deliver(among("a", "c"))
    expect(cluster.state("a").chosen).toBe(digits.length + 1)
  })
})

describe("a follower gets undecided entries that it has missed once each, a message per round trip", () => {
  /** `a` leads, and has ten slots in flight that have reached nobody. */
  const missed = () => {
    const cluster = three()
    cluster.elect("a")
    cluster.propose("a", ...digits)
    cluster.lose(to("b", "c"))
    return cluster
  }

  /** Delivers all messages between `a` and `b`, and returns the commands that reach `b`. */
  const exchange = (cluster: ReturnType<typeof three>): string => {
    cluster.forget()
    const first = cluster.flying.filter(to("b")).map(({ message }) => message)
    cluster.deliver(among("a", "b"))
    const replies = cluster.outputs("a").flatMap((output) => output._tag === "Send" ? [output.message] : [])
    return [...first, ...replies].filter(isAppend).flatMap(({ entries }) => entries)
      .flatMap(({ commands }) => commands).join("")
  }

  it("when a later entry shows the gap", () => {
    const cluster = missed()
    cluster.propose("a", "x")
    expect(exchange(cluster)).toBe("x0123456789x")
    expect(cluster.state("a").chosen).toBe(digits.length + 1)
  })

  it("if its question is repeated", () => {
    const cluster = missed()
    const question = CatchUp({ first: slot(0), received: null })
    cluster.receive("a", "b", question, question)
    expect(exchange(cluster)).toBe("0123456789")
  })

  it("when its answer to a heartbeat shows the gap", () => {
    const cluster = missed()
    cluster.fire("a", "Heartbeat")
    expect(exchange(cluster)).toBe("")
    cluster.fire("a", "Heartbeat")
    expect(exchange(cluster)).toBe("0123456789")
    expect(cluster.state("a").chosen).toBe(digits.length)
  })

  it("while the leader takes new ones", () => {
    const cluster = three()
    cluster.elect("a")
    cluster.propose("a", "x")
    cluster.lose(to("b", "c"))
    cluster.propose("a", "y")
    cluster.deliver(to("b"))
    cluster.deliver(to("a"))
    cluster.propose("a", "z")
    expect(exchange(cluster)).toBe("xyz")
  })
})

it("a follower goes on asking for chosen entries if the leader does not say where its log ends", () => {
  const cluster = three()
  cluster.receive("a", "b", inherited(digits.length + 1))
  expect(cluster.flying.at(-1)?.message).toMatchObject({ _tag: "CatchUp", first: digits.length })
})

it("a follower asks for the next entries once, however often a message arrives", () => {
  const cluster = three()
  const first = Append({ ...inherited(0), end: slot(20) })
  cluster.receive("a", "b", first, first)
  expect(cluster.flying.map(({ message }) => message._tag)).toEqual(["Appended", "CatchUp", "Appended"])
})

it("a follower asks once about a gap, however many entries arrive behind it", () => {
  const cluster = three()
  cluster.receive("a", "b", ...[1, 2].map((first) => Append({ ...inherited(0), first: slot(first), round: 1 })))
  expect(cluster.flying).toMatchObject([{ message: { _tag: "CatchUp", first: 0 } }])
})

it("a follower skips late entries that its snapshot has replaced", () => {
  const cluster = three()
  cluster.receive("a", "b", inherited(8))
  cluster.ask("a", Compact({ end: slot(8), parts: ["01234567"] }))
  cluster.receive("a", "b", inherited(0))
  expect(cluster.log("a")).toEqual(["1:8", "1:9"])
})

describe("a leader", () => {
  const led = () => {
    const cluster = new Replicas<RaftState, Internal>(makeReplica, "abc", { maxBatch: 1, window: 2 })
    cluster.elect("a")
    return cluster
  }

  it("has no more slots in flight than its window", () => {
    const cluster = led()
    cluster.propose("a", "x", "y", "z")
    expect(cluster.log("a")).toEqual(["1:x", "1:y"])
  })

  it("counts no copy on a node that is not a member", () => {
    const cluster = led()
    cluster.propose("a", "x")
    cluster.receive("a", "z", Appended({ ballot: ballot(1, "a"), end: slot(1) }))
    expect(cluster.state("a").chosen).toBe(0)
  })

  it("does not answer a question for slots beyond its log", () => {
    const cluster = led()
    cluster.receive("a", "b", CatchUp({ first: slot(1), received: null }))
    expect(cluster.flying).toEqual([])
  })

  it("steps down when nobody has answered for an election timeout", () => {
    const cluster = led()
    for (let beats = 0; beats <= 10; beats++) cluster.fire("a", "Heartbeat")
    expect(cluster.state("a").mode._tag).toBe("Follower")
  })

  it.each([[2, true], [1, false]])(
    "that %i members elect may send entries before its sync: %s",
    (phase1, beforeSync) => {
      const cluster = new Replicas(Viewstamped.makeReplica, "abc", { quorums: { phase1, phase2: 4 - phase1 } })
      cluster.elect("b")
      cluster.propose("b", "x")
      expect(cluster.outputs("b")).toMatchObject([{ message: { _tag: "Append" }, beforeSync }])
    },
  )
})

it("a follower that holds up a full window gets all of it in one round trip, and asks only once", () => {
  const cluster = three()
  cluster.elect("a")
  cluster.propose("a", ...digits, ...digits)
  cluster.lose(() => true)
  cluster.receive("a", "b", CatchUp({ first: slot(0), received: null }))
  cluster.deliver(to("b"))
  expect(new Set(cluster.flying.map(({ message }) => message._tag))).toEqual(new Set(["Appended"]))
  cluster.deliver(to("a"))
  expect(cluster.state("a").chosen).toBe(20)
})
