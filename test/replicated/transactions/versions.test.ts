/** A transaction that is open while another version of its service takes over. */
import { expect, it } from "@effect/vitest"
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { elsewhere, RequestQueue } from "./Desk.ts"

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
    const desk = new RequestQueue(New)
    const ticket = desk.begin(elsewhere)
    desk.call(ticket, "S.Set", { row })
    desk.restart(services)
    expect(desk.call(ticket, "S.All")).toBe("aborted")
    desk.commit(ticket)
    expect(desk.bench.changes).toEqual([["S", 1, [row]]])
    desk.restart()
    expect(desk.peek("S.All")).toEqual([1, row])
  },
)

const versions = { older: [version(Old)], newer: [New], no: [] }

for (const [committer, services] of Object.entries(versions)) {
  it.each([
    ["keeps a field that its version does not know", versions.older, false, { ...row, n: 7 }],
    ["drops such a field with its row", versions.older, true, { id: 1, n: 7 }],
    ["drops a field that its version knows", versions.newer, false, { id: 1, n: 7 }],
  ])(`%s, if a leader with ${committer} code commits`, (_, writer, removes, expected) => {
    const desk = new RequestQueue(New)
    desk.call(undefined, "S.Set", { row })
    desk.restart(writer)
    const ticket = desk.begin(elsewhere)
    if (removes) desk.call(ticket, "S.Remove")
    for (const n of [6, 7]) desk.call(ticket, "S.Set", { row: { id: 1, n } })
    desk.restart(services)
    desk.commit(ticket)
    desk.restart()
    expect(desk.peek("S.All")).toEqual([3, expected])
  })
}

it("holds up a migration, which then converts its rows too", () => {
  const desk = new RequestQueue(version(Old))
  const ticket = desk.begin(elsewhere)
  desk.call(ticket, "S.Set", { row: { id: 1, n: 5 } })
  const convert = ({ id, n }: typeof Old.Type) => ({ id, n: 100 * n })
  desk.restart([version(Old, [Migration.rows("cents", { table: "state.rows", from: Old, to: Old, convert })])])
  desk.pass(1)
  desk.commit(ticket)
  desk.pass(1)
  expect([desk.peek("S.All"), desk.bench.defects]).toEqual([[1, { id: 1, n: 500 }], []])
})

it("a call that has waited for it is refused by a leader that lacks the procedure", () => {
  const desk = new RequestQueue(New)
  const ticket = desk.begin()
  desk.call(ticket, "S.Set", { row })
  const waiting = desk.ask(undefined, "S.Set", { row })
  desk.restart([{ ...New, rpcs: New.rpcs.omit("Set") }])
  desk.commit(ticket)
  expect([waiting.result, desk.peek("S.All")]).toEqual([expect.stringContaining('has no procedure "Set"'), [1, row]])
})
