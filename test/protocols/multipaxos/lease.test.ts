import { describe, expect, it } from "@effect/vitest"
import { Confirm, Confirmed, ReadAt, ReadIndex } from "../../../src/protocols/log/messages.ts"
import { Prepare } from "../../../src/protocols/multipaxos/messages.ts"
import { among, ballot, clientOf, Cluster, slot, tagged } from "./Cluster.ts"

const lease = { durationMs: 100, maxClockDrift: 0.1 }

/** Replica a leads, and no earlier lease binds anybody. */
const lead = (names = "abc") => {
  const cluster = new Cluster(names, { lease })
  for (const name of names) cluster.fire(name, "Lease")
  cluster.elect("a")
  return cluster
}

/** The leader's own client asks for a read, at this time on its clock. */
const ask = (cluster: Cluster, request: number, askedMs: number) =>
  cluster.ask("a", ReadIndex({ client: clientOf("a"), request, askedMs }))

const answer = (request: number, at = 0) => ({
  to: clientOf("a"),
  message: ReadAt({ slot: slot(at), requests: [request] }),
})

/** Replica a has asked all others at 1000 on its clock, so its lease lasts until 1090. */
const confirmed = () => {
  const cluster = lead()
  ask(cluster, 0, 1000)
  cluster.deliver(among("a", "b"))
  cluster.lose(() => true)
  cluster.forget()
  return cluster
}

describe("a leader with a lease", () => {
  it("answers reads at once until the lease ends, which counts from before the question and allows for clock drift", () => {
    const cluster = confirmed()
    ask(cluster, 1, 1040)
    expect(cluster.answers).toEqual([answer(1)])
    expect(cluster.flying).toEqual([])
    ask(cluster, 2, 1090)
    expect(cluster.answers).toEqual([answer(1)])
    expect(cluster.flying.map(({ message }) => message._tag)).toEqual(["Confirm", "Confirm"])
  })

  it("includes in a read everything that it has decided, even after the read was requested", () => {
    const cluster = confirmed()
    cluster.propose("a", "x")
    cluster.deliver(among("a", "b"))
    cluster.forget()
    ask(cluster, 1, 1040)
    expect(cluster.answers).toEqual([answer(1, 1)])
  })

  it("renews the lease when half of it has passed, with a single question, while it keeps answering", () => {
    const cluster = confirmed()
    ask(cluster, 1, 1050)
    ask(cluster, 2, 1060)
    expect(cluster.answers).toEqual([answer(1), answer(2)])
    expect(cluster.flying.filter(tagged("Confirm")).length).toBe(2)
    cluster.deliver(among("a", "b"))
    ask(cluster, 3, 1139)
    expect(cluster.answers).toEqual([answer(1), answer(2), answer(3)])
    ask(cluster, 4, 1140)
    expect(cluster.answers.length).toBe(3)
    cluster.deliver(among("a", "b"))
    expect(cluster.answers.at(-1)).toEqual(answer(4))
  })

  it("uses the clock only for clients in its own process, because others read other clocks", () => {
    const cluster = confirmed()
    cluster.receive("a", "b", ReadIndex({ client: clientOf("b"), request: 7, askedMs: 1001 }))
    cluster.receive("a", "b", ReadIndex({ client: clientOf("a"), request: 8, askedMs: 5 }))
    expect(cluster.answers).toEqual([])
    cluster.deliver(among("a", "b"))
    expect(cluster.answers.length).toBe(2)
    ask(cluster, 9, 1090)
    expect(cluster.answers.length).toBe(2)
  })

  it("answers a read requested before the lease ended, even if it handles the read late, as after a pause", () => {
    const cluster = confirmed()
    cluster.fire("b", "Lease")
    cluster.stand("b")
    cluster.deliver(among("b", "c"))
    cluster.propose("b", "y")
    cluster.deliver(among("b", "c"))
    // When the client asked, b was still bound and nothing was decided. The read need not cover what b has decided
    // since.
    ask(cluster, 1, 1089)
    expect(cluster.answers.at(-1)).toEqual(answer(1))
    ask(cluster, 2, 1500)
    expect(cluster.answers.at(-1)).toEqual(answer(1))
  })

  it.each([{}, { leaseMs: 99 }])("gets none from a member that is bound for less time: %o", (bound) => {
    const cluster = lead("abcde")
    ask(cluster, 0, 1000)
    cluster.receive("a", "b", Confirmed({ ballot: ballot(1, "a"), round: 0, ...bound }))
    cluster.deliver(among("a", "c"))
    ask(cluster, 1, 1001)
    expect(cluster.answers).toEqual([answer(0)])
  })

  it("loses the lease when it is deposed", () => {
    const cluster = confirmed()
    cluster.receive("a", "c", Prepare({ ballot: ballot(2, "c"), first: slot(0) }))
    ask(cluster, 1, 1040)
    expect(cluster.answers).toEqual([])
  })

  it("waits until its predecessors' possible decisions are decided, as without a lease", () => {
    const cluster = new Cluster("abc", { lease })
    for (const name of ["a", "b", "c"]) cluster.fire(name, "Lease")
    cluster.elect("b")
    cluster.propose("b", "x")
    cluster.deliver(tagged("Accept"))
    cluster.lose(() => true)
    cluster.stand("a")
    cluster.deliver(tagged("Prepare", "Promise"))
    cluster.lose(tagged("Accept"))
    cluster.forget()
    ask(cluster, 0, 1000)
    cluster.deliver(tagged("Confirm", "Confirmed"))
    ask(cluster, 1, 1001)
    expect(cluster.answers).toEqual([])
  })
})

describe("a replica that has confirmed a leader", () => {
  it("promises nobody else and does not stand until the whole lease has passed on its own clock", () => {
    const cluster = confirmed()
    const prepare = Prepare({ ballot: ballot(2, "c"), first: slot(0) })
    cluster.receive("b", "c", prepare)
    cluster.stand("b")
    expect(cluster.flying).toEqual([])
    expect(cluster.state("b").promised).toEqual(ballot(1, "a"))
    expect(cluster.timers("b")).toEqual(["Election", "Lease"])
    cluster.fire("b", "Lease")
    cluster.receive("b", "c", prepare)
    expect(cluster.flying.map(({ message }) => message._tag)).toEqual(["Promise"])
  })

  it("waits for a whole lease after a restart, because it has forgotten what it confirmed", () => {
    const cluster = confirmed()
    for (const begin of [() => cluster.crash("b"), () => cluster.wipe("b")]) {
      begin()
      cluster.lose(() => true)
      expect(cluster.timers("b")).toContain("Lease")
      cluster.receive("b", "c", Prepare({ ballot: ballot(2, "c"), first: slot(0) }))
      expect(cluster.flying).toEqual([])
    }
  })

  it("is not bound if there are no leases", () => {
    const cluster = new Cluster("abc")
    cluster.elect("a")
    cluster.receive("b", "a", Confirm({ ballot: ballot(1, "a"), chosen: slot(0), round: 0 }))
    expect(cluster.state("b").bound).toBe(false)
    expect(cluster.timers("b")).toEqual(["Election"])
  })
})
