/** Founders that restart or fall behind before the first election, step by step. */
import { expect, it } from "vitest"
import type { Common, Replaceable, ReplicaOptions } from "../../../src/protocols/log/mod.ts"
import type { Role } from "../../../src/role/mod.ts"
import { builtIn } from "../../../src/serve/protocols.ts"
import { among, type Flight, Replicas } from "./Replicas.ts"

type Cluster = Replicas<Replaceable, Common>

const voters = (cluster: Cluster) => cluster.members.filter((node) => cluster.state(node).whole).join("")

const hasLeader = (cluster: Cluster) => cluster.members.some((node) => cluster.state(node).mode._tag === "Leader")

/** Fires these timers wherever they run, a few times over. Messages that do not match are lost. */
const run = (cluster: Cluster, timers: ReadonlyArray<string>, arrives: (flight: Flight) => boolean = () => true) => {
  for (const node of [...cluster.members, ...cluster.members]) {
    for (const timer of timers.filter((timer) => cluster.timers(node).includes(timer))) cluster.fire(node, timer)
    cluster.deliver(arrives)
    cluster.lose(() => true)
  }
}

/** Lets these members hold elections until one leads, or until each has tried twice. */
const elect = (cluster: Cluster, names: string) => {
  for (const node of names + names) {
    if (hasLeader(cluster)) return
    cluster.fire(node, "Election")
    cluster.deliver(among(...names))
    cluster.lose(() => true)
  }
}

for (const { makeReplica, name } of builtIn) {
  const start = (names: string, settings: Partial<ReplicaOptions> = { founds: true }): Cluster =>
    new Replicas(makeReplica as (options: ReplicaOptions) => Role.Role<Replaceable, Common>, names, settings)

  it(`${name}: founders that restart before the first election keep their votes`, () => {
    const cluster = start("abcde")
    cluster.deliver()
    for (const node of "de") cluster.crash(node)
    expect(voters(cluster)).toBe("abcde")
  })

  it(`${name}: a member that has recovered from a lost disk before the first election keeps its vote in a restart`, () => {
    const cluster = start("abc")
    cluster.deliver()
    cluster.wipe("c")
    cluster.deliver()
    cluster.crash("c")
    expect(voters(cluster)).toBe("abc")
  })

  it(`${name}: a founder that restarts before it has all answers still has no vote`, () => {
    const cluster = start("abc")
    cluster.deliver(among("a", "b"))
    cluster.crash("a")
    expect(voters(cluster)).toBe("")
  })

  it(`${name}: two founders that hear each other late get their votes, although the others could elect a leader`, () => {
    const cluster = start("abcde")
    cluster.deliver((flight) => !among("d", "e")(flight))
    cluster.lose(() => true)
    expect(voters(cluster)).toBe("abc")
    elect(cluster, "abc")
    run(cluster, ["Heartbeat"])
    run(cluster, ["Heartbeat", "Rejoin"])
    expect(voters(cluster)).toBe("abcde")
  })

  it(`${name}: the first election can do without one founder, and later ones need only a majority`, () => {
    const cluster = start("abcde")
    cluster.deliver(({ message, to }: Flight) => to !== "e" || message._tag === "Rejoin")
    cluster.lose(() => true)
    expect(voters(cluster)).toBe("abcd")
    elect(cluster, "abcd")
    expect(hasLeader(cluster)).toBe(true)
    run(cluster, ["Heartbeat", "Rejoin"])
    expect(voters(cluster)).toBe("abcde")
    for (const node of cluster.members) cluster.crash(node)
    elect(cluster, "cde")
    expect(hasLeader(cluster)).toBe(true)
  })
}
