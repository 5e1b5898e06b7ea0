/** Deploys that some nodes or some partitions cannot serve. */
import { expect } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { onTestFinished } from "vitest"
import { Actor, Migration, ReplicatedClient, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { knobs } from "../../src/internal/knobs.ts"
import { Account, accounts, at, first, fourth, inCluster, keysIn, second } from "./fixture.ts"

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

// ---------------------------------------------------------------------------------------------------------------------
// A migration that begins in partition 0, and cannot begin in partition 1.

const [Natural, Whole] = [Schema.Struct({ value: Schema.Natural }), Schema.Struct({ value: Schema.Int })]
const table = "state.actors"
const toCents = (from: typeof Whole) =>
  Migration.rows("cents", { table, from, to: Whole, convert: ({ value }) => ({ value: 100 * value }) })
const toEuros = Migration.rows("euros", {
  table,
  from: Whole,
  to: Natural,
  convert: ({ value }) => ({ value: value / 100 }),
})

const deployIn = (partitions: ReadonlyArray<number>, ...migrations: Array<Migration.Migration>) =>
  Effect.forEach(
    partitions,
    (number) => at(number, TestCluster.use(({ deploy }) => deploy(rooms("team", ...migrations)))),
  )

const failInOne = Effect.gen(function* () {
  yield* add(first, 1)
  yield* add(fourth, -1)
  yield* deployIn([0, 1], toCents(Natural))
  return yield* Effect.flip(Effect.delay(add(fourth), "10 seconds"))
})

const counts = Effect.all([add(first, 0), add(fourth, 0)])

inCluster("all partitions serve after both cures that the error names", function* () {
  const { message } = yield* failInOne
  expect(message).toMatch(/cannot begin.*Correct the step, or.*only in the partitions that report this/)
  yield* deployIn([1])
  expect(yield* counts).toEqual([100, -1])
  yield* deployIn([0, 1], toCents(Whole))
  expect(yield* counts).toEqual([100, -100])
}, options)

inCluster("a reversal takes all partitions back, whether or not their step has begun", function* () {
  yield* failInOne
  yield* deployIn([0, 1], toCents(Natural), toEuros)
  expect(yield* counts).toEqual([1, -1])
}, options)

inCluster("the target of a split warns of a refused row that has reached it late", function* () {
  const teams = keysIn(128, 256, 300).toSorted()
  yield* Effect.forEach(teams, (team) => add(team, team === teams.at(-1) ? -1 : 1))
  yield* deployIn([0], toCents(Natural))
  yield* Effect.sleep("10 seconds")
  const { splitPageRows } = knobs
  onTestFinished(() => void (knobs.splitPageRows = splitPageRows))
  knobs.splitPageRows = 1
  yield* TestCluster.split
  yield* Effect.sleep("30 seconds")
  const nodes = yield* at(1, ReplicatedClient.use(({ status }) => status))
  expect(nodes.map(({ status }) => Result.getOrThrow(status).warnings.join()))
    .toEqual(Array(3).fill(expect.stringContaining("1 row that this version keeps but cannot read")))
}, { services: rooms("team") })

// ---------------------------------------------------------------------------------------------------------------------
// A step of the state that gives actors other keys.

const Rooms = Table.schema(Schema.Struct({ actor: key, value: Schema.Int }), {
  key: ({ actor }) => [actor.team, actor.name],
})

const renaming = (rename: (actor: typeof key.Type) => typeof key.Type) =>
  Migration.state("rename", {
    from: Schema.Struct({ actors: Rooms }),
    to: Schema.Struct({ actors: Rooms }),
    convert: ({ actors }) => ({
      actors: Table.fromIterable(Rooms, Array.from(actors, (row) => ({ ...row, actor: rename(row.actor) }))),
    }),
  })

inCluster("a step of the state may rename an actor within its partition, but not into another", function* () {
  yield* add(first, 5)
  yield* deployIn([0], renaming(({ name }) => ({ team: fourth, name })))
  const { message } = yield* Effect.flip(Effect.delay(add(first), "10 seconds"))
  expect(message).toMatch(/"rename".*cannot begin: the row .* of state.actors would belong to another partition/)
  yield* deployIn([0], renaming(() => ({ team: second, name: second })))
  expect(yield* Effect.delay(Effect.all([add(first, 0), add(second, 0)]), "10 seconds")).toEqual([0, 5])
}, options)
