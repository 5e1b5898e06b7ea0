/** A report that takes several messages is asked for part by part. A repeated part must not start a second series. */
import { expect, it } from "vitest"
import type { Common, Replaceable } from "../../../src/protocols/log/mod.ts"
import * as Viewstamped from "../../../src/protocols/viewstamped/mod.ts"
import type { Message } from "../../../src/role/mod.ts"
import { Cluster, tagged } from "../multipaxos/Cluster.ts"
import { among, Replicas, to } from "./Replicas.ts"

/** Delivers the messages between two replicas, the parts twice each. Returns the slots from which parts were sent. */
const partsSent = <State extends Replaceable, Own extends Message.Any>(
  cluster: Replicas<State, Own>,
  names: readonly [string, string],
  tag: (Common | Own)["_tag"],
): ReadonlyArray<unknown> => {
  const firsts: Array<unknown> = []
  cluster.deliver((flight) => among(...names)(flight) && flight.message._tag !== tag)
  while (true) {
    const part = cluster.flying.find((flight) => among(...names)(flight))
    if (part === undefined) return firsts
    cluster.lose((flight) => flight === part)
    if ("first" in part.message) firsts.push(part.message.first)
    cluster.receive(part.to, part.from, part.message, part.message)
    cluster.deliver((flight) => among(...names)(flight) && flight.message._tag !== tag)
  }
}

/** `b` has accepted four slots of `a`, which nobody knows to be chosen. One message holds one of them. */
const accepted = (): Cluster => {
  const cluster = new Cluster("abc", { maxTransfer: 1, maxBatch: 1 })
  cluster.elect("a")
  cluster.propose("a", "w", "x", "y", "z")
  cluster.deliver(to("b"))
  cluster.lose(() => true)
  return cluster
}

it("Multi-Paxos: a candidate asks for each part of a promise once", () => {
  const cluster = accepted()
  cluster.stand("c")
  expect(partsSent(cluster, ["b", "c"], "Promise")).toEqual([0, 1, 2, 3])
  expect(cluster.state("c").chosen).toBe(4)
})

it("Multi-Paxos: a replica that rejoins asks for each part of an answer once", () => {
  const cluster = accepted()
  cluster.wipe("c")
  expect(partsSent(cluster, ["b", "c"], "Rejoined")).toEqual([0, 1, 2, 3])
})

it("Multi-Paxos: a replica that rejoins asks again from where an answer broke off, and only until it has the answer", () => {
  const cluster = accepted()
  const askedAgain = () => {
    cluster.lose(() => true)
    cluster.fire("c", "Rejoin")
    return cluster.flying.filter(tagged("Rejoin"))
  }
  cluster.wipe("c")
  cluster.deliver(to("b"))
  cluster.deliver(to("c"))
  expect(askedAgain()).toMatchObject([{ to: "a", message: { first: 0 } }, { to: "b", message: { first: 1 } }])
  cluster.deliver(among("b", "c"))
  expect(askedAgain()).toMatchObject([{ to: "a" }])
})

it("Viewstamped Replication: a new primary asks for each part of the latest log once", () => {
  const cluster = new Replicas(Viewstamped.makeReplica, "abc", { maxTransfer: 1, maxBatch: 1 })
  cluster.elect("a")
  cluster.propose("b", "w", "x", "y", "z")
  cluster.deliver(to("a"))
  cluster.lose(() => true)
  cluster.stand("a")
  expect(partsSent(cluster, ["a", "c"], "NewState")).toEqual([0, 1, 2, 3])
  expect(cluster.state("c").chosen).toBe(5)
})
