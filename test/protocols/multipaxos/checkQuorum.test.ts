import { expect, it } from "vitest"
import { Confirm } from "../../../src/protocols/log/messages.ts"
import type { ReplicaOptions } from "../../../src/protocols/log/settings.ts"
import { among, ballot, clientOf, Cluster, options, slot } from "./Cluster.ts"

const { electionTimeout, heartbeatMs } = options(3)

/** How many heartbeats make up an election timeout. */
const patience = electionTimeout.maxMs / heartbeatMs

const led = (names: string, settings: Partial<ReplicaOptions> = {}) => {
  const cluster = new Cluster(names, settings)
  cluster.elect("a")
  return cluster
}

/** Sends heartbeats that only the leader and these replicas hear. */
const beat = (cluster: Cluster, times: number, ...heardBy: ReadonlyArray<string>) => {
  for (let time = 0; time < times; time++) {
    cluster.fire("a", "Heartbeat")
    cluster.deliver(among("a", ...heardBy))
    cluster.lose(() => true)
  }
}

it("a leader asks with each heartbeat who hears it", () => {
  const cluster = led("abc")
  cluster.fire("a", "Heartbeat")
  const message = Confirm({ ballot: ballot(1, "a"), chosen: slot(0), round: -1 })
  expect(cluster.flying).toEqual([{ from: "a", to: "b", message }, { from: "a", to: "c", message }])
})

it("a leader steps down after an election timeout without answers from a quorum (Ongaro 2014, 6.2)", () => {
  const cluster = led("abcde")
  cluster.propose("a", "x")
  cluster.lose(() => true)
  cluster.forget()
  beat(cluster, patience, "b")
  expect(cluster.state("a").mode._tag).toBe("Leader")
  cluster.fire("a", "Heartbeat")
  expect(cluster.state("a").mode).toEqual({ _tag: "Follower", leader: null })
  expect(cluster.state("a").promised).toEqual(ballot(1, "a"))
  expect(cluster.timers("a")).toEqual(["Election"])
  expect(cluster.events("a")).toEqual([{ _tag: "Leaderless" }])
  expect(cluster.answers).toEqual([{ to: clientOf("a"), message: { _tag: "ProposalsUnresolved", requests: [0] } }])
})

it("a leader that stepped down leads again only in a higher ballot, and proposes again what was in flight", () => {
  const cluster = led("abc")
  cluster.propose("a", "x")
  cluster.lose(() => true)
  beat(cluster, patience)
  cluster.fire("a", "Heartbeat")
  cluster.forget()
  cluster.elect("a")
  expect(cluster.state("a")).toMatchObject({ promised: ballot(2, "a"), chosen: 1, mode: { _tag: "Leader" } })
})

it("a leader stays if a quorum answers within the timeout, even if each member answers another heartbeat", () => {
  const cluster = led("abcde")
  for (let timeout = 0; timeout < 3; timeout++) {
    beat(cluster, patience - 2)
    beat(cluster, 1, "b")
    beat(cluster, 1, "e")
  }
  beat(cluster, 1)
  expect(cluster.state("a").mode._tag).toBe("Leader")
})

it("a leader that is a quorum by itself needs no answers", () => {
  const cluster = led("abc", { quorums: { phase1: 3, phase2: 1 } })
  beat(cluster, 3 * patience)
  expect(cluster.state("a").mode._tag).toBe("Leader")
})
