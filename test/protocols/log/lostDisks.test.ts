/**
 * Two members lose their disks, one after the other, while messages of an election are on their way ("Recovering Shared
 * Objects Without Stable Storage", Michael, Ports, Sharma and Szekeres 2017).
 */
import { expect, it } from "vitest"
import { byName } from "../../../src/serve/protocols.ts"
import type { Common, Replaceable, ReplicaOptions } from "../../../src/protocols/log/mod.ts"
import type { Role } from "../../../src/role/mod.ts"
import { among, Replicas, to } from "./Replicas.ts"

for (const { makeReplica, name } of [byName["multi-paxos"], byName.raft, byName.viewstamped]) {
  it(`${name}: a vote that both the voter and the candidate have forgotten elects nobody`, () => {
    const cluster = new Replicas(makeReplica as (options: ReplicaOptions) => Role.Role<Replaceable, Common>, "abc")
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
