/** Deploys that some nodes or some partitions cannot serve. */
import { expect } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { Account, accounts, first, fourth, inCluster } from "./fixture.ts"

const key = Schema.Struct({ team: Schema.String, name: Schema.String })
const rpcs = RpcGroup.make(Rpc.make("Add", { payload: { n: Schema.Int }, success: Schema.Int }))
const Room = Actor.make("Room", { key, rpcs, partitionKey: "team" })

const rooms = (partitionKey: "team" | "name", ...migrations: Array<Migration.Migration>) => [
  Actor.implement(Actor.make("Room", { key, rpcs, partitionKey }), {
    state: Schema.Int,
    initial: 0,
    migrations,
    handlers: { Add: ({ n }, room) => room.update((count) => count + n) },
  }),
]

const options = { services: rooms("team"), partitions: 2 }
const add = (team: string, n = 1) => Effect.flatMap(Room.client, (room) => room({ team, name: team }).Add({ n }))
const leader = TestCluster.use(({ leader }) => leader)

inCluster("the preferred leader does not get the lead while its partition key is refused", function* () {
  const { deploy, nodes } = yield* TestCluster
  yield* add(first)
  yield* deploy(rooms("name"), nodes.slice(0, 1))
  yield* Effect.sleep("10 seconds")
  const leaders = yield* Effect.replicateEffect(Effect.delay(leader, "200 millis"), 250)
  expect(leaders).not.toContain(nodes[0])
  expect(yield* add(first)).toBe(2)
}, options)

for (const [rows, before] of [["has", 1], ["has no", 0]] as const) {
  inCluster(`a leader with another partition key hands over, where its type ${rows} rows`, function* () {
    const { crash, deploy, nodes, restart } = yield* TestCluster
    yield* add(fourth)
    if (before > 0) yield* add(first)
    const [canary, behind, other] = [nodes[0]!, nodes[1]!, nodes[2]!]
    // Raft elects no node that lacks an entry, so the canary wins.
    yield* crash(behind)
    yield* (yield* Account.client)(first).Add({ amount: 1 })
    yield* crash(other)
    yield* deploy([accounts(), ...rooms("name")], [canary])
    yield* restart(behind)
    expect(yield* leader).toBe(canary)
    expect(yield* Effect.delay(leader, "10 seconds")).toBe(behind)
    expect(yield* add(first)).toBe(before + 1)
  }, { ...options, services: [accounts(), ...rooms("team")], protocol: "raft" })
}
