/** Several partitions as one application. */
import { expect } from "@effect/vitest"
import { Duration, Effect, Fiber, Option, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, KeyValue, Live, ReplicatedClient, type Table, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import {
  Account,
  accounts,
  at,
  crashAll,
  first,
  fourth,
  inCluster,
  keysIn,
  restartAll,
  second,
  third,
} from "./fixture.ts"

const [two, four] = [{ partitions: 2 }, { partitions: 4 }]

inCluster("a client of any partition reaches every actor, and the services of the first", function* () {
  const keys = [first, second, third, fourth]
  for (const number of [0, 1, 2, 3]) {
    const [account, { Get, Put }] = yield* at(number, Effect.all([Account.client, KeyValue.client]))
    expect(yield* Effect.forEach(keys, (key) => account(key).Add({ amount: 1 }))).toEqual(keys.map(() => number + 1))
    yield* Put({ key: `${number}`, value: "here" })
    expect(JSON.stringify(yield* Get({ key: "0" }))).toContain("here")
  }
}, four)

inCluster("a call in JSON and a watch follow their hints", function* () {
  const { call } = yield* ReplicatedClient
  yield* call({ service: "Account", procedure: "Add", payload: { key: fourth, payload: { amount: 3 } } })
  expect(yield* (yield* Account.client)(fourth).Balance()).toBe(3)
  yield* (yield* KeyValue.client).Put({ key: "soup", value: "leek" })
  expect(JSON.stringify(yield* at(1, Stream.runHead(KeyValue.watch({ from: 1 }))))).toContain("leek")
}, two)

inCluster("a partition that is down holds up only its own actors, and then gets its messages in order", function* () {
  const account = yield* Account.client
  yield* at(3, crashAll)
  for (const text of ["1", "2", "3"]) for (const to of [third, fourth]) yield* account(first).Tell({ to, text })
  yield* Effect.sleep("2 seconds")
  expect(yield* account(third).Heard()).toEqual(["1", "2", "3"])
  expect((yield* Effect.flip(Account.list())).message).toContain("partition 3 is missing")
  // Longer than a session lasts.
  yield* Effect.sleep("70 seconds")
  yield* at(3, restartAll)
  yield* Effect.sleep("5 seconds")
  expect(yield* account(fourth).Heard()).toEqual(["1", "2", "3"])
}, four)

inCluster("actors, messages and jobs go on without the first partition", function* () {
  const account = yield* Account.client
  yield* account(third).Add({ amount: 1 })
  yield* crashAll
  yield* Effect.all([account(third).Tell({ to: fourth, text: "hello" }), account(fourth).Work({ text: "job" })])
  yield* Effect.sleep("25 seconds")
  expect(yield* account(fourth).Heard()).toEqual(["hello", "JOB"])
}, four)

inCluster("a handler that dies holds up its own lane, and not its channel", function* () {
  const [account, [stuck = "", other = ""]] = [yield* Account.client, keysIn(200, 201, 2)]
  for (const text of ["bad", "later"]) yield* account(first).Tell({ to: stuck, text })
  yield* account(first).Tell({ to: other, text: "fine" })
  yield* Effect.sleep("2 seconds")
  expect([yield* account(stuck).Heard(), yield* account(other).Heard()]).toEqual([[], ["fine"]])
  yield* at(1, Effect.flatMap(TestCluster, ({ deploy }) => deploy([accounts()])))
  yield* Effect.sleep("10 seconds")
  expect(yield* account(stuck).Heard()).toEqual(["bad", "later"])
}, { ...two, services: [accounts(Account, { diesAt: "bad" })] })

inCluster("a message that is longer than any call arrives whole", function* () {
  const account = yield* Account.client
  yield* account(first).Tell({ to: fourth, text: '😀"', times: 400_000 })
  yield* Effect.sleep("2 seconds")
  expect((yield* account(fourth).Heard()).map((text) => text === '😀"'.repeat(400_000))).toEqual([true])
}, two)

inCluster("a transaction over two partitions takes effect in both, or in neither", function* () {
  const account = yield* Account.client
  const move = Effect.andThen(account(fourth).Add({ amount: -5 }), account(first).Add({ amount: 5 }))
  yield* Transaction.run(move)
  yield* Effect.flip(Transaction.run(Effect.andThen(move, Effect.fail("no"))))
  expect([yield* account(first).Balance(), yield* account(fourth).Balance()]).toEqual([5, -5])
}, two)

inCluster("pages of a list merge all partitions, by key and by index", function* () {
  const [account, keys] = [yield* Account.client, keysIn(0, 256, 23)]
  yield* Effect.forEach(keys, (key, amount) => account(key).Add({ amount }))
  const all = (options: object) =>
    Stream.runCollect(
      Stream.paginate(undefined, (after: Table.Cursor | undefined) =>
        Effect.map(Account.list({ ...options, after, limit: 5 }), ({ next, rows }) =>
          [rows, next] as const)),
    )
  expect(yield* at(2, all({}))).toEqual(keys.toSorted())
  expect(yield* all({ index: "balance", reverse: true })).toEqual(keys.toReversed())
}, four)

inCluster("one stream combines the live queries of two partitions", function* () {
  const both = Live.all({ here: Account.live(first).Balance(), there: Account.live(fourth).Balance() })
  const reader = yield* Effect.forkChild(Stream.runHead(Stream.filter(both, ({ here, there }) => here * there > 0)))
  yield* Effect.sleep("1 second")
  const account = yield* Account.client
  yield* Effect.all([account(first).Add({ amount: 1 }), account(fourth).Add({ amount: 2 })])
  expect(yield* Fiber.join(reader)).toEqual(Option.some({ here: 1, there: 2 }))
}, two)

inCluster("a transaction that is the first to reach a partition commits without delay", function* () {
  const account = yield* Account.client
  yield* account(first).Add({ amount: 1 })
  const both = Transaction.run(Effect.forEach([first, fourth], (key) => account(key).Add({ amount: 1 })))
  const [took, balances] = yield* Effect.timed(both)
  expect(balances).toEqual([2, 1])
  expect(Duration.toMillis(took)).toBeLessThan(500)
}, two)

const Version = Actor.make("Version", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Name", { success: Schema.String })),
})
const versionNamed = (name: string) => [Actor.implement(Version, { handlers: { Name: () => Effect.succeed(name) } })]

inCluster("a test's new partition runs the program that was deployed last, even to one node", function* () {
  const { deploy } = yield* TestCluster
  yield* Effect.all([deploy(versionNamed("old")), deploy(versionNamed("new"), ["a"]), TestCluster.split])
  expect(yield* (yield* Version.client)(fourth).Name()).toBe("new")
}, { services: versionNamed("old") })
