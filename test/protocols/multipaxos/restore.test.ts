import { describe, expect, it } from "vitest"
import { Log } from "../../../src/model/mod.ts"
import { restore } from "../../../src/protocols/log/Engine.ts"
import { Compact } from "../../../src/protocols/log/messages.ts"
import type { ReplicaState } from "../../../src/protocols/multipaxos/state.ts"
import { among, ballot, Cluster, slot, tagged, to } from "./Cluster.ts"

/** The decisions that a replica has reported. */
const decidedBy = (cluster: Cluster, name: string): ReadonlyArray<unknown> =>
  cluster.events(name).flatMap((event) => "commands" in event ? [event.commands] : [])

/** Five replicas have decided x. Then a proposes a command that only c accepts, and b decides another without them. */
const outvoted = (): Cluster => {
  const old = new Cluster("abcde")
  old.elect("a")
  old.propose("a", "x")
  old.deliver()
  old.fire("a", "Heartbeat")
  old.deliver()
  old.propose("a", "lost")
  old.deliver(to("c"))
  old.lose(() => true)
  old.stand("b")
  old.deliver(among("b", "d", "e"))
  old.forget()
  old.propose("b", "won")
  old.deliver(among("b", "d", "e"))
  return old
}

/**
 * A cluster of three new replicas with this state on their disks. Replica b, which was also in the old cluster, leads.
 */
const founded = (state: ReplicaState): Cluster => {
  const cluster = new Cluster("bcf")
  cluster.found(state)
  cluster.stand("b")
  cluster.deliver()
  return cluster
}

describe("a cluster restored from one replica's disk", () => {
  it("continues from what that replica knew to be decided, without what it had only accepted", () => {
    const old = outvoted()
    expect(old.answers.map(({ message }) => message._tag)).toEqual(["ProposalsDecided"])
    expect(Array.from(old.state("c").log, ({ commands }) => commands)).toEqual([["x"], ["lost"]])

    const { dropped, state } = restore(old.state("c"))
    expect(dropped).toBe(1)
    const cluster = founded(state)
    cluster.propose("b", "new")
    cluster.deliver()
    cluster.fire("b", "Heartbeat")
    cluster.deliver()
    for (const name of ["b", "c", "f"]) expect(decidedBy(cluster, name)).toEqual([["x"], ["new"]])
  })

  it("would decide what never happened if the tool kept accepted entries", () => {
    const accepted = outvoted().state("c")
    const kept = { ...restore(accepted).state, log: accepted.log }
    expect(decidedBy(founded(kept), "b")).toEqual([["x"], ["lost"]])
  })

  it("keeps that replica's promise, so that new leaders use higher ballots than all before", () => {
    const old = outvoted()
    const { state } = restore(old.state("b"))
    expect(state.promised).toEqual(ballot(2, "b"))
    expect(founded(state).state("f").promised).toEqual(ballot(3, "b"))
  })

  it("has that replica's snapshot and the log after it, but no part of a later snapshot", () => {
    const old = new Cluster("abc", { keep: 1 })
    old.elect("a")
    for (const command of ["w", "x", "y", "z"]) {
      old.propose("a", command)
      old.deliver()
    }
    old.ask("a", Compact({ end: slot(3), parts: ["wx", "y"] }))
    const before = old.state("a")
    const image = { end: slot(4), length: 2, checksum: 7 }
    const arriving: ReplicaState = {
      ...before,
      incoming: { image, ballot: ballot(1, "a"), checksum: 1 },
      parts: Log.append(before.parts, "w"),
    }
    // The disk's record of the chosen slots is outdated: the snapshot is ahead of it.
    const { dropped, state } = restore({ ...arriving, chosen: slot(1) })
    expect(dropped).toBe(1)
    expect(state).toMatchObject({ chosen: 3, snapshot: before.snapshot, incoming: null })
    expect([Log.firstIndex(state.log), Log.endIndex(state.log)]).toEqual([2, 3])
    const cluster = new Cluster("def", { keep: 1 })
    cluster.found(state)
    expect(cluster.events("e")).toContainEqual({ _tag: "Snapshotted", first: 2, end: 3, parts: ["wx", "y"] })
    cluster.stand("e")
    cluster.deliver(tagged("Prepare", "Promise"))
    expect(cluster.state("e").mode._tag).toBe("Leader")
  })

  it("starts like a new one if that replica had heard of nothing", () => {
    const { dropped, state } = restore(new Cluster("abc").state("a"))
    expect(dropped).toBe(0)
    expect([state.chosen, Log.endIndex(state.log)]).toEqual([0, 0])
  })
})
