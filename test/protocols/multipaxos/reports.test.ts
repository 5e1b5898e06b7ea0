/** What replicas tell a candidate or a follower about their logs, step by step. */
import { expect, it } from "vitest"
import { CatchUp, Compact } from "../../../src/protocols/log/messages.ts"
import { Prepare, Promise } from "../../../src/protocols/multipaxos/messages.ts"
import { ballot, Cluster, slot, to, withoutC } from "./Cluster.ts"

const prepare = (first: number) => Prepare({ ballot: ballot(2, "c"), first: slot(first) })

it("a promise returns no nonce to a candidate of the first release, which sends none", () => {
  const cluster = new Cluster("abc")
  cluster.receive("a", "c", prepare(0))
  expect(cluster.flying.map(({ message }) => message)).toStrictEqual([
    Promise({ ballot: ballot(2, "c"), first: slot(0), entries: [], hasMore: false }),
  ])
})

it("a replica does not stand while a candidate asks for the parts of its promise", () => {
  const cluster = new Cluster("abc", { maxBatch: 1, maxTransfer: 1 })
  cluster.elect("a")
  cluster.propose("a", "x", "y", "z")
  cluster.deliver(to("b"))
  cluster.receive("b", "c", prepare(0))
  cluster.forget()
  cluster.receive("b", "c", prepare(1))
  expect(cluster.outputs("b")).toMatchObject([{ message: { hasMore: true } }, { _tag: "SetTimer", name: "Election" }])
})

it("a candidate skips reported entries that its snapshot has replaced", () => {
  const cluster = withoutC(["x"])
  cluster.ask("b", Compact({ end: slot(1), parts: ["x"] }))
  cluster.stand("b")
  const entries = ["x", "y"].map((command) => ({ ballot: ballot(1, "a"), commands: [command] }))
  cluster.receive("b", "a", Promise({ ballot: ballot(2, "b"), first: slot(0), entries, hasMore: false }))
  expect(cluster.log("b")).toEqual(["2:y"])
})

it("a leader answers a repeated question once, and one for slots that are not chosen not at all", () => {
  const cluster = withoutC(["x"], { nonces: 1_000 })
  const question = (first: number) => CatchUp({ first: slot(first), received: null })
  cluster.receive("a", "c", question(0), question(0), question(2))
  expect(cluster.flying).toMatchObject([{ message: { _tag: "Learn", first: 0 } }])
})

it("a replica that rejoins asks for nothing more after the last part of an answer", () => {
  const cluster = withoutC(["x"])
  cluster.wipe("c")
  cluster.deliver(to("a"))
  cluster.deliver(to("c"))
  expect(cluster.flying.filter(to("a"))).toEqual([])
})
