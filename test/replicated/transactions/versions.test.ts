/** A transaction that is open while another version of its service takes over. */
import { expect, it } from "@effect/vitest"
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { elsewhere, TransactionBench } from "./TransactionBench.ts"

const Old = Schema.Struct({ id: Schema.Int, n: Schema.Int })

const version = (row: Schema.Codec<typeof Old.Type, unknown>, migrations: Array<Migration.Migration> = []) => {
  const Rows = Table.schema(row, { key: ({ id }) => id, indexes: { n: ({ n }) => n } })
  return ReplicatedService.make("S", {
    rpcs: RpcGroup.make(
      Rpc.make("Set", { payload: { row } }),
      Rpc.make("Remove"),
      Rpc.make("All", { success: Schema.Unknown }).annotate(ReadOnly, true),
    ),
    state: Schema.Struct({ rows: Rows, calls: Schema.Int }),
    initial: { rows: Table.empty(Rows), calls: 0 },
    changes: row,
    migrations,
    handlers: {
      *Set({ calls, rows }, { row }) {
        return [{ rows: Table.set(rows, row), calls: calls + 1 }, undefined, [row]]
      },
      *Remove(state) {
        return [{ ...state, rows: Table.remove(state.rows, 1) }, undefined]
      },
      *All(state) {
        return [state, [state.calls, ...Table.range(state.rows, { index: "n" })]]
      },
    },
  })
}

const New = version(Schema.Struct({ ...Old.fields, note: Schema.optionalKey(Schema.String) }))
const row = { id: 1, n: 5, note: "new" }

it.each([["an older version", [version(Old)]], ["no such service", []]])(
  "commits all that it has promised, under a leader with %s",
  (_, services) => {
    const bench = new TransactionBench(New)
    const ticket = bench.begin(elsewhere)
    bench.call(ticket, "S.Set", { row })
    bench.restart(services)
    expect(bench.call(ticket, "S.All")).toBe("aborted")
    bench.commit(ticket)
    expect(bench.bench.changes).toEqual([["S", 1, [row]]])
    bench.restart()
    expect(bench.peek("S.All")).toEqual([1, row])
  },
)

const versions = { older: [version(Old)], newer: [New], no: [] }

for (const [committer, services] of Object.entries(versions)) {
  it.each([
    ["keeps a field that its version does not know", versions.older, false, { ...row, n: 7 }],
    ["drops such a field with its row", versions.older, true, { id: 1, n: 7 }],
    ["drops a field that its version knows", versions.newer, false, { id: 1, n: 7 }],
  ])(`%s, if a leader with ${committer} code commits`, (_, writer, removes, expected) => {
    const bench = new TransactionBench(New)
    bench.call(undefined, "S.Set", { row })
    bench.restart(writer)
    const ticket = bench.begin(elsewhere)
    if (removes) bench.call(ticket, "S.Remove")
    for (const n of [6, 7]) bench.call(ticket, "S.Set", { row: { id: 1, n } })
    bench.restart(services)
    bench.commit(ticket)
    bench.restart()
    expect(bench.peek("S.All")).toEqual([3, expected])
  })
}

it("holds up a migration, which then converts its rows too", () => {
  const bench = new TransactionBench(version(Old))
  const ticket = bench.begin(elsewhere)
  bench.call(ticket, "S.Set", { row: { id: 1, n: 5 } })
  const convert = ({ id, n }: typeof Old.Type) => ({ id, n: 100 * n })
  bench.restart([version(Old, [Migration.rows("cents", { table: "state.rows", from: Old, to: Old, convert })])])
  bench.pass(1)
  bench.commit(ticket)
  bench.pass(1)
  expect([bench.peek("S.All"), bench.bench.defects]).toEqual([[1, { id: 1, n: 500 }], []])
})

it("a call that has waited for it is refused by a leader that lacks the procedure", () => {
  const bench = new TransactionBench(New)
  const ticket = bench.begin()
  bench.call(ticket, "S.Set", { row })
  const waiting = bench.ask(undefined, "S.Set", { row })
  bench.restart([{ ...New, rpcs: New.rpcs.omit("Set") }])
  bench.commit(ticket)
  expect([waiting.result, bench.peek("S.All")]).toEqual([expect.stringContaining('has no procedure "Set"'), [1, row]])
})
