/** An operator's view of rows in several partitions. */
import { expect } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"
import { ReplicatedClient } from "@synod/synod"
import { NodeId } from "../../src/model/NodeId.ts"
import { tableAt } from "../../src/replicated/client/RemoteTable.ts"
import * as Rows from "../../src/partitions/client/Rows.ts"
import { notOwned, type Selection } from "../../src/replicated/wire/rows.ts"
import { Partitions } from "../../src/partitions/contract.ts"
import { identify } from "../../src/partitions/operator/splits.ts"
import { Account, at, crashAll, first, fourth, inCluster, keysIn, split, third } from "./fixture.ts"

const lineOf = (actor: string, text = "hello") => ({ actor, number: 0, text })

const keysOf = ({ list }: Rows.RemoteTable, selection: Selection) =>
  Stream.runCollect(Stream.paginate(selection, (asked) =>
    Effect.map(list(asked), ({ next, rows }) =>
      [
        rows.map(({ key }) => key),
        Option.map(Option.fromUndefinedOr(next), (after) => ({ ...asked, after })),
      ] as const)))

inCluster("sums and pages cover all partitions, also those of a later split", function* () {
  const [account, keys] = [yield* Account.client, keysIn(0, 256, 23)]
  yield* Effect.forEach(keys, (key, amount) => account(key).Add({ amount }))
  const table = yield* at(1, Rows.open("Account.actors"))
  expect(yield* keysOf(table, { limit: 4, index: "balance", reverse: true })).toEqual(keys.toReversed())
  yield* split
  expect(yield* keysOf(table, { limit: 5 })).toEqual(keys.toSorted())
  expect((yield* table.describe).rows).toBe(23)
  expect((yield* at(1, Rows.tables)).tables.filter(({ name }) => name === "Account.actors")).toMatchObject([{
    rows: 23,
  }])
  expect((yield* Rows.state("Account")).state).toMatchObject({ actors: { table: "Account.actors" } })
  yield* at(2, crashAll)
  expect((yield* Effect.flip(table.list({}))).message).toContain("partition 2 is missing")
}, { partitions: 2 })

inCluster("each row is changed at its owner, even if that has split since the table was opened", function* () {
  const [account, table, keys] = [yield* at(1, Account.client), yield* Rows.open("Account.lines"), [
    fourth,
    first,
    third,
  ]]
  yield* at(1, split)
  const heard = Effect.map(Effect.forEach(keys, (key) => account(key).Heard()), (all) => all.flat())
  const rows = keys.map((key) => lineOf(key))
  const faulty = { mode: "insert", rows: [...rows, { actor: third, number: 1 }] } as const
  expect(yield* Effect.flip(table.write(faulty))).toMatchObject({ at: 3, problem: expect.stringContaining("row 4 of") })
  expect((yield* table.check(faulty)).rows.map(({ status }) => status)).toEqual(["new", "new", "new", "invalid"])
  expect(yield* table.write({ mode: "insert", rows })).toMatchObject({ inserted: 3 })
  expect(yield* table.write({ mode: "merge", rows: [{ actor: fourth, number: 0 }] })).toMatchObject({ unchanged: 1 })
  const { version } = yield* table.get({ key: `${fourth},0` })
  yield* table.put({ row: lineOf(fourth, "mended"), ifVersion: version })
  yield* table.delete({ key: `${third},0` })
  expect(yield* heard).toEqual(["mended", "hello"])
  expect(yield* Effect.flip(table.delete({ key: `${third},0` }))).toMatchObject({ reason: "NotFound" })
  const payload = { table: "Account.lines", row: lineOf(fourth) }
  expect(yield* (yield* ReplicatedClient).call({ service: "Account", procedure: "~rows.Put", payload, isLocal: true }))
    .toMatchObject({ error: { problem: notOwned } })
}, { partitions: 2 })

inCluster("a row that waits for the sweep is neither shown nor changed", function* () {
  const [account, client, { Copy, Cut, Freeze, Split }] = [
    yield* Account.client,
    yield* ReplicatedClient,
    yield* Partitions.client,
  ]
  for (const key of [first, fourth]) yield* account(key).Add({ amount: 1 })
  // The sweep waits for this target, which never answers.
  const members = [{ node: NodeId.make("a"), address: "a.absent:7100:7200" }]
  const target = { number: 1, from: 128, name: "absent", id: "absent", members, version: 0 }
  yield* Split({ source: { ...yield* identify(client), number: 0, from: 0, version: 0 }, target })
  const epoch = yield* Effect.delay(Copy({ target: target.id, samples: [] }), "300 millis")
  yield* Cut({ epoch: yield* Freeze({ epoch, forMs: 1000 }) })
  const table = tableAt(client, "Account", "Account.actors", { isLocal: true })
  expect([(yield* table.describe).rows, yield* keysOf(table, {})]).toEqual([2, [first]])
  expect(yield* Effect.flip(table.get({ key: fourth }))).toMatchObject({ reason: "NotFound" })
  expect(yield* Effect.flip(table.delete({ key: fourth }))).toMatchObject({ problem: notOwned })
})
