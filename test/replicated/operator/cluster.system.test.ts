/** An operator beside other clients, in virtual time. */
import { expect, it } from "@effect/vitest"
import { Array as Arr, Clock, Effect, Fiber, Schema, SchemaTransformation, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { intoCluster } from "../../../src/cli/files/import.ts"
import * as Commands from "../../../src/cli/rows.ts"
import { ReplicatedClient, ReplicatedService, Table, Transaction } from "../../../src/mod.ts"
import { Pbft } from "../../../src/protocols/mod.ts"
import { Rejected } from "../../../src/replicated/client/errors.ts"
import * as Rows from "../../../src/partitions/client/Rows.ts"
import { TestCluster } from "../../../src/testing/mod.ts"
import { platform } from "../../cli/inProcess.ts"
import { loggedTo } from "../../support/loggedTo.ts"
import { Lookalike, Shop, user } from "./shop.ts"

const inCluster = Effect.provide(TestCluster.layer({ services: [Shop] }))

it.effect("A service that was never used shows its initial state, and live queries and due work see a change", () =>
  Effect.gen(function* () {
    const [users, lines] = [yield* Rows.open("Shop.users"), yield* Rows.open("Shop.sales.lines")]
    const counts = yield* Effect.forkChild(Stream.runCollect(Stream.take(Shop.live.Count(), 2)))
    expect((yield* Rows.state("Shop")).state).toEqual({
      users: { table: "Shop.users" },
      sales: { lines: { table: "Shop.sales.lines" }, expired: 0 },
    })
    const { version } = yield* users.get({ key: "0" })
    yield* lines.put({
      row: { order: "9007199254740993", line: 1, dueMs: Math.round(yield* Clock.currentTimeMillis) + 5000 },
    })
    expect((yield* lines.get({ key: "9007199254740993,1" })).key).toEqual(["9007199254740993", 1])
    yield* Effect.sleep("10 seconds")
    expect((yield* Rows.state("Shop")).state).toMatchObject({ sales: { expired: 1 } })
    yield* users.delete({ key: "0", ifVersion: version })
    expect(yield* Fiber.join(counts)).toEqual([1, 0])
  }).pipe(inCluster))

it.effect("A page ends in time, whatever its rows cost", () => {
  let onEncode = () => {}
  const Slow = Schema.Int.pipe(
    Schema.decode(SchemaTransformation.transform({ decode: (id) => id, encode: (id) => (onEncode(), id) })),
  )
  const Ids = Table.schema(Slow, { key: (id) => id })
  const initial = Table.fromIterable(Ids, [1, 2, 3, 4, 5])
  const App = ReplicatedService.make("App", { rpcs: RpcGroup.make(), state: Ids, initial, handlers: {} })
  return Effect.gen(function* () {
    const [table, clock] = [yield* Rows.open("App"), yield* Clock.Clock]
    expect((yield* table.list({})).rows).toHaveLength(5)
    let nanos = clock.monotonicTimeNanosUnsafe()
    clock.monotonicTimeNanosUnsafe = () => nanos
    onEncode = () => nanos += 100_000_000n
    expect(yield* table.list({})).toMatchObject({
      rows: [{ row: 1 }, { row: 2 }, { row: 3 }],
      next: expect.any(String),
    })
  }).pipe(Effect.provide(TestCluster.layer({ services: [App] })))
})

it.effect("A change waits for the locks on its row and its unique keys, and for no others", () =>
  Effect.gen(function* () {
    const [users, shop] = [yield* Rows.open("Shop.users"), yield* Shop.client]
    const { version } = yield* users.get({ key: "0" })
    const held = Effect.all([shop.Set(user(0, "Rome")), shop.Set(user(1)), Effect.sleep("2 seconds")])
    const transaction = yield* Effect.forkChild(Transaction.run(held))
    yield* Effect.sleep("1 second")
    yield* users.write({ rows: [user(2), user(3)], mode: "insert" })
    expect(transaction.pollUnsafe()).toBeUndefined()
    const changes = [users.put({ row: user(0, "Bern"), ifVersion: version }), users.put({ row: { ...user(1), id: 4 } })]
    const refusals = yield* Effect.forEach(changes, Effect.flip, { concurrency: 2 })
    expect(refusals).toMatchObject([{ reason: "Changed" }, { reason: "Conflict" }])
    expect((yield* users.list({})).rows.map(({ row }) => row)).toEqual([user(0, "Rome"), user(1), user(2), user(3)])
  }).pipe(inCluster))

it.effect("Each change takes effect once while leaders fail", () =>
  Effect.gen(function* () {
    const [users, { leader, restart }] = [yield* Rows.open("Shop.users"), yield* TestCluster]
    const insert = (id: number) => users.put({ row: user(id), ifVersion: null })
    for (let round = 0; round < 3; round++) {
      const node = yield* leader
      const ids = Arr.range(20 * round + 1, 20 * round + 20)
      const others = yield* Effect.forkChild(Effect.forEach(ids.slice(1), insert, { concurrency: 4 }))
      yield* insert(ids[0])
      expect(others.pollUnsafe()).toBeUndefined()
      yield* restart(node)
      yield* Fiber.join(others)
    }
    expect((yield* users.describe).rows).toBe(61)
  }).pipe(inCluster))

it.effect("A handler cannot call an operator's procedure of a service that it uses", () => {
  const Caller = ReplicatedService.make("Caller", {
    rpcs: RpcGroup.make(Rpc.make("Remove")),
    state: Schema.Null,
    initial: null,
    uses: [Shop],
    handlers: {
      *Remove(state) {
        return [state, yield* Lookalike.local["~rows.Delete"]({ table: "Shop.users", key: "0" })]
      },
    },
  })
  const logged: Array<string> = []
  return Effect.gen(function* () {
    expect(yield* Effect.exit((yield* Caller.client).Remove())).toMatchObject({ _tag: "Failure" })
    expect(yield* (yield* Shop.client).Count()).toBe(1)
    expect(logged.join()).toContain('has no procedure "~rows.Delete"')
  }).pipe(Effect.provide(TestCluster.layer({ services: [Shop, Caller] })), (test) => loggedTo(logged, test))
})

it.effect("A cluster under PBFT, or an old leader, says why it refuses", () =>
  Effect.gen(function* () {
    expect(yield* Effect.flip(Rows.tables)).toMatchObject({
      reason: "Unsupported",
      problem: expect.stringContaining("PBFT"),
    })
    const refusals = yield* Effect.all([
      Effect.flip(Commands.list("Shop.users", {}, 1)),
      Effect.flip(Commands.put("Shop.users", "{}", {})),
      Effect.flip(Commands.state("Shop")),
      Effect.flip(intoCluster("Shop.users", { file: "-", ignore: [], isDryRun: false, mode: "insert" })),
    ]).pipe(Effect.provide(platform))
    for (const { message } of refusals) expect(message).toMatch(/PBFT.*a service's own procedures/)
    const client = yield* ReplicatedClient
    const call = client.call({ service: "Shop", procedure: "~rows.Delete", payload: { table: "Shop.users", key: "0" } })
    expect((yield* Effect.flip(call)).message).toContain("PBFT")
    const query = () =>
      new Rejected({
        service: "~rows",
        procedure: "~rows.Directory",
        code: "NoService",
        problem: 'there is no service "~rows"; there are Shop',
      })
    const { message } = yield* Effect.flip(Effect.provideService(Rows.tables, ReplicatedClient, { ...client, query }))
    expect(message).toContain("upgrade every node")
  }).pipe(Effect.provide(TestCluster.layer({ services: [Shop], protocols: [Pbft.pbft], protocol: "pbft" }))))
