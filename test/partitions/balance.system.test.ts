/** The leaders of partitions spread over the machines, and stay there. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ReplicatedClient } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { NodeId } from "../../src/model/NodeId.ts"
import { PrimaryBackup } from "../../src/protocols/mod.ts"
import { preferredLeaders } from "../../src/partitions/node/balance.ts"
import { answersOf } from "../../src/partitions/operator/survey.ts"
import { at, inCluster } from "./fixture.ts"

it.each([
  ["xyz xyz xyz xyz xyz xyz", "xyzxyz"],
  ["xyz zxy yzx", "xyz"],
  ["xyz wxy vwx zvw", "xyvz"],
])("partitions on the hosts %s are led from %s", (layout, expected) => {
  const directory = layout.split(" ").map((hosts, number) => {
    const members = Array.from(hosts, (host, at) => ({ node: NodeId.make(`n${at}`), address: `${host}:1:2` }))
    return { number, from: 9 - number, name: "", id: "", version: 0, members }
  })
  expect(Array.from(preferredLeaders(directory.reverse()).values(), ({ address }) => address[0]).join("")).toBe(
    expected,
  )
})

const leader = Effect.flatMap(TestCluster, ({ leader }) => leader)
const reign = Effect.flatMap(ReplicatedClient, ({ status }) => Effect.map(status, (all) => answersOf(all)[0]?.reign))

const restartLeader = Effect.gen(function* () {
  const [{ crash, restart }, node] = [yield* TestCluster, yield* leader]
  yield* crash(node)
  yield* Effect.delay(restart(node), "5 seconds")
  return yield* leader
})

inCluster("leaders spread, and return after a restart, later each time", function* () {
  const { nodes: [a, b] } = yield* TestCluster
  yield* Effect.sleep("40 seconds")
  expect([yield* leader, yield* at(1, leader)]).toEqual([a, b])
  const settled = yield* at(1, reign)
  const isBack: Array<boolean> = []
  // One of the two other nodes must stand in a second time.
  while (isBack.length < 3 && isBack.at(-1) !== false) {
    expect(yield* restartLeader).not.toBe(a)
    isBack.push((yield* Effect.delay(leader, "40 seconds")) === a)
  }
  expect(isBack).toContain(false)
  expect(yield* Effect.delay(leader, "30 seconds")).toBe(a)
  expect(yield* at(1, reign)).toBe(settled)
}, { partitions: 2 })

for (const protocol of ["raft", "viewstamped", "primary-backup"]) {
  inCluster(`under ${protocol}, the preferred leaders lead again after a restart`, function* () {
    yield* restartLeader
    yield* Effect.sleep("90 seconds")
    expect([yield* leader, yield* at(1, leader)]).toEqual(["a", "b"])
  }, { partitions: 2, protocol, protocols: [PrimaryBackup.primaryBackup] })
}

inCluster("a leader stays while the preferred one is down", function* () {
  const { crash } = yield* TestCluster
  yield* crash("a")
  const before = yield* Effect.delay(reign, "5 seconds")
  expect(yield* Effect.delay(reign, "60 seconds")).toBe(before)
}, { partitions: 2 })

inCluster("a single partition keeps the leader that it has", function* () {
  const standIn = yield* restartLeader
  expect(yield* Effect.delay(leader, "45 seconds")).toBe(standIn)
})
