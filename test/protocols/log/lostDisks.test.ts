/** Members that lose their disks at the worst moments, step by step. */
import { expect, it } from "vitest"
import type { Common, Replaceable, ReplicaOptions } from "../../../src/protocols/log/mod.ts"
import type { Role } from "../../../src/role/mod.ts"
import { builtIn } from "../../../src/serve/protocols.ts"
import { among, type Flight, Replicas, to } from "./Replicas.ts"

for (const { disksThatMayBeLost, makeReplica, name } of builtIn) {
  const start = (names: string, settings: Partial<ReplicaOptions> = {}) =>
    new Replicas(makeReplica as (options: ReplicaOptions) => Role.Role<Replaceable, Common>, names, settings)
  /** Elects a leader among these members, and returns its name. */
  const elect = (cluster: Replicas<Replaceable, Common>, ...names: readonly [string, ...ReadonlyArray<string>]) => {
    for (const _ of cluster.members) {
      cluster.stand(names[0])
      cluster.deliver(among(...names))
      cluster.lose(() => true)
      const leader = names.find((name) => cluster.state(name).mode._tag === "Leader")
      if (leader !== undefined) return leader
    }
    return expect.fail("nobody is elected")
  }
  /** Lets the timers of the leader and of the member that rejoins fire a few times. */
  const wait = (cluster: Replicas<Replaceable, Common>, leader: string, lost: string) => {
    for (let times = 0; times < 5 && !cluster.state(lost).whole; times++) {
      cluster.fire(lost, "Rejoin")
      cluster.fire(leader, "Heartbeat")
      cluster.deliver()
    }
  }

  it(`${name}: a member rejoins although no client writes, and another holds an entry that will never be chosen`, () => {
    const cluster = start("abcde")
    const first = elect(cluster, "b", "a", "c", "d", "e")
    cluster.propose(first, "x")
    cluster.lose(() => true)
    const second = elect(cluster, "c", "d", "e")
    cluster.wipe("a")
    cluster.deliver()
    wait(cluster, second, "a")
    expect(cluster.state("a").whole).toBe(true)
  })

  it(`${name}: a member rejoins although no slot can be chosen without it`, () => {
    const cluster = start("abc", { quorums: { phase1: 2, phase2: 3 }, maxBatch: 1, maxTransfer: 1 })
    const leader = elect(cluster, "b", "a", "c")
    cluster.propose(leader, "x", "y", "z")
    cluster.deliver(among("b", "c"))
    cluster.lose(() => true)
    cluster.wipe("a")
    cluster.deliver()
    wait(cluster, leader, "a")
    expect(cluster.state("a").whole).toBe(true)
  })

  it(`${name}: one disk at a time may be lost, unless it is the only one`, () => {
    expect([1, 2, 3, 5].map(disksThatMayBeLost)).toEqual([0, 1, 1, 1])
  })

  it(`${name}: a member that restarts before it has rejoined still has no vote`, () => {
    const cluster = start("abc")
    cluster.wipe("a")
    cluster.crash("a")
    expect(cluster.state("a").whole).toBe(false)
  })

  it(`${name}: one of two members elects its peer, confirms it and accepts its entries while it rejoins`, () => {
    const cluster = start("ab")
    const deliver = () => cluster.deliver(({ message }: Flight) => message._tag !== "Rejoin")
    cluster.wipe("a")
    cluster.fire("b", "Election")
    deliver()
    cluster.propose("b", "x")
    cluster.fire("b", "Heartbeat")
    deliver()
    expect(cluster.state("a").whole).toBe(false)
    expect(cluster.state("b")).toMatchObject({ chosen: 1, mode: { _tag: "Leader", unanswered: 0 } })
  })

  it(`${name}: one of three members elects nobody while it rejoins`, () => {
    const cluster = start("abc")
    cluster.wipe("a")
    cluster.stand("b")
    cluster.deliver(among("a", "b"))
    expect(cluster.state("b").mode._tag).not.toBe("Leader")
  })

  it(`${name}: if both of two members lose their disks, neither recovers from the other`, () => {
    const cluster = start("ab")
    cluster.propose(elect(cluster, "b", "a"), "x")
    cluster.deliver()
    cluster.wipe("a")
    cluster.lose(() => true)
    cluster.wipe("b")
    for (const node of ["a", "b"]) cluster.fire(node, "Election")
    cluster.deliver()
    for (const node of ["a", "b"]) {
      expect(cluster.state(node)).toMatchObject({ whole: false, mode: { _tag: "Rejoining" } })
    }
  })

  it(`${name}: a member that has rejoined elects nobody while a lease may depend on its old disk`, () => {
    const cluster = start("abc", { lease: { durationMs: 100, maxClockDrift: 0.1 } })
    for (const node of cluster.members) cluster.fire(node, "Lease")
    cluster.elect("b")
    cluster.fire("b", "Heartbeat")
    cluster.deliver(among("a", "b"))
    cluster.lose(() => true)
    cluster.stand("c")
    const delayed = cluster.flying.splice(0).filter(to("a"))
    cluster.wipe("a")
    cluster.deliver()
    expect(cluster.state("a")).toMatchObject({ whole: true, bound: true })
    cluster.flying.push(...delayed)
    cluster.deliver(among("a", "c"))
    expect(cluster.state("c").mode._tag).not.toBe("Leader")
  })

  // "Recovering Shared Objects Without Stable Storage", Michael, Ports, Sharma and Szekeres 2017.
  it(`${name}: a vote that both the voter and the candidate have forgotten elects nobody`, () => {
    const cluster = start("abc")
    /** Replaces a disk, and returns the messages that the node sent before. They are held back. */
    const replace = (node: string) => {
      const delayed = cluster.flying.splice(0)
      cluster.drawn++
      cluster.wipe(node)
      cluster.deliver()
      expect(cluster.state(node).whole).toBe(true)
      return delayed
    }
    cluster.elect("b")
    cluster.stand("c")
    for (const { from, message } of replace("c").filter(to("a"))) cluster.receive("a", from, message)
    const votes = replace("a").filter(to("c"))
    expect(votes).not.toEqual([])

    cluster.propose("b", "x")
    cluster.deliver(among("a", "b"))
    expect(cluster.state("b").chosen).toBe(1)
    cluster.stand("c")
    for (const { from, message } of votes) cluster.receive("c", from, message)
    // It would lead without x.
    expect(cluster.state("c").mode._tag).not.toBe("Leader")
  })
}
