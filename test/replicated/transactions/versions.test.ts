/** A transaction that is open while another version of its service takes over. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { preflight } from "../../../src/replicated/machine/deploy/preflight.ts"
import { maxTransactionCalls } from "../../../src/replicated/machine/limits.ts"
import { compile } from "../../../src/replicated/machine/service/Procedure.ts"
import { finish } from "../../../src/replicated/machine/snapshot/Work.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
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

it("keeps what it has changed outside tables, while a migration converts its rows", () => {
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

const People = (
  row: Schema.Codec<{ id: number; mail?: string; name?: string }, unknown>,
  migrations: Array<Migration.Migration> = [],
  indexed?: "mail" | "name",
) => {
  const unique = indexed && { [indexed]: (one: typeof row.Type) => one[indexed] }
  const state = Table.schema(row, { key: ({ id }) => id, ...unique && { unique } })
  return ReplicatedService.make("S", {
    rpcs: RpcGroup.make(
      Rpc.make("Set", { payload: { row } }),
      Rpc.make("Remove", { payload: { id: Schema.Int } }),
      Rpc.make("All", { success: Schema.Unknown }).annotate(ReadOnly, true),
    ),
    ...{ state, initial: Table.empty(state), migrations },
    handlers: {
      Set: (rows, { row }) => Effect.sync(() => [Table.set(rows, row), undefined]),
      Remove: (rows, { id }) => Effect.sync(() => [Table.remove(rows, id), undefined]),
      All: (rows) => Effect.sync(() => [rows, [...rows]]),
    },
  })
}

const [Named, Mailed] = [Schema.Struct({ name: Schema.String }), Schema.Struct({ mail: Schema.String })]
const toMail = Migration.rows("mail", {
  table: "state",
  from: Named,
  to: Mailed,
  convert: ({ name }) => ({ mail: `${encodeURIComponent(name)}@x` }),
})
const [Before, After] = [Named, Mailed].map(({ fields }) => Schema.Struct({ id: Schema.Int, ...fields }))
const migrated = People(After!, [toMail], "mail")

/** A transaction with another home has added a row with this name, and has removed one. */
const openDuringMigration = (name: string) => {
  const bench = new TransactionBench(People(Before!))
  for (const row of [{ id: 1, name: "ann" }, { id: 2, name: "bob" }]) bench.call(undefined, "S.Set", { row })
  const ticket = bench.begin(elsewhere)
  bench.call(ticket, "S.Set", { row: { id: 3, name } })
  bench.call(ticket, "S.Remove", { id: 2 })
  bench.restart([migrated])
  for (let slices = 0; slices < 3; slices++) bench.pass(1)
  return { bench, ticket }
}

it.each([["the same leader", undefined], ["a later one", [migrated]], ["one that lacks the service", []]])(
  "has its rows converted once by a migration that does not wait for it, if %s commits",
  (_, committer) => {
    const { bench, ticket } = openDuringMigration("cat")
    expect(bench.peek("S.All")).toEqual([{ id: 1, mail: "ann@x" }, { id: 2, mail: "bob@x" }])
    if (committer !== undefined) bench.restart(committer)
    bench.commit(ticket)
    bench.restart([migrated])
    expect([bench.peek("S.All"), bench.bench.defects]).toEqual([
      [{ id: 1, mail: "ann@x" }, { id: 3, mail: "cat@x" }],
      [],
    ])
  },
)

it("makes no further call after a migration of an indexed field, and keeps others from its keys in the new index", () => {
  const { bench, ticket } = openDuringMigration("cat")
  expect(bench.call(ticket, "S.Set", { row: { id: 4, mail: "dan@x" } })).toBe("aborted")
  const [added, removed] = ["cat@x", "bob@x"].map((mail) => bench.call(undefined, "S.Set", { row: { id: 5, mail } }))
  expect([added, removed]).toEqual(["waits", "waits"])
})

it.each([["another index", People(Before!, [], "name"), "aborted"], ["the same ones", People(Before!), "open"]])(
  "has its fate decided by the indexes of the next version, if it has written a row: %s",
  (_, next, fate) => {
    const bench = new TransactionBench(People(Before!))
    bench.call(undefined, "S.Set", { row: { id: 1, name: "ann" } })
    const ticket = bench.begin()
    bench.call(ticket, "S.Set", { row: { id: 2, name: "bob" } })
    bench.restart([next])
    expect(bench.commit(ticket)).toEqual([fate])
  },
)

it("keeps others from its key in a new index, if another cluster decides", () => {
  const bench = new TransactionBench(People(Before!))
  bench.call(undefined, "S.Set", { row: { id: 1, name: "ann" } })
  bench.call(bench.begin(elsewhere), "S.Set", { row: { id: 2, name: "bob" } })
  bench.restart([People(Before!, [], "name")])
  const answers = ["cat", "bob"].map((name, at) => bench.call(undefined, "S.Set", { row: { id: 3 + at, name } }))
  expect(answers).toEqual([null, "waits"])
})

it("is aborted at its home by a version that cannot decode its row, so that no index must be built again", () => {
  const bench = new TransactionBench(New)
  const ticket = bench.begin()
  bench.call(ticket, "S.Set", { row })
  bench.restart([version(Old)])
  expect(bench.commit(ticket)).toEqual(["aborted"])
})

it("holds up a migration that fails for one of its rows", () => {
  const { bench, ticket } = openDuringMigration("\ud800")
  expect(bench.call(undefined, "S.Remove", { id: 1 })).toMatchObject({
    why: expect.stringContaining("waits for its migration"),
  })
  bench.abort(ticket)
  bench.pass(1)
  expect(bench.peek("S.All")).toEqual([{ id: 1, mail: "ann@x" }, { id: 2, mail: "bob@x" }])
})

const cents = Migration.rows("cents", {
  table: "state.rows",
  from: Old,
  to: Old,
  convert: (row) => ({ ...row, n: 100 * row.n }),
})
const Nothing = Schema.Struct({})
const ofState = Migration.state("nothing", { from: Nothing, to: Nothing, convert: (same) => same })

it.each([["a range of an index that a step of rows changes", cents], ["anything before a step of the state", ofState]])(
  "holds up a migration until its timeout, if it has only read %s",
  (_, step) => {
    const bench = new TransactionBench(version(Old))
    bench.call(undefined, "S.Set", { row: { id: 1, n: 5 } })
    bench.call(bench.begin(elsewhere), "S.All")
    bench.restart([version(Old, [step])])
    const begunAfter = (ms: number) => {
      for (const passMs of [ms, 1]) bench.pass(passMs)
      return bench.bench.machine.recordOf("S").data.migrations
    }
    expect([begunAfter(4000), begunAfter(3000)]).toEqual([[], [step.name]])
  },
)

it("is aborted at its home by a version that cannot read what it has set outside tables", () => {
  const counter = (calls: Schema.Codec<number>) =>
    ReplicatedService.make("S", {
      rpcs: RpcGroup.make(Rpc.make("Count", { success: Schema.Int })),
      ...{ state: Schema.Struct({ calls }), initial: { calls: 0 } },
      handlers: { Count: ({ calls }) => Effect.succeed([{ calls: calls + 1 }, calls + 1]) },
    })
  const bench = new TransactionBench(counter(Schema.Int))
  bench.call(undefined, "S.Count")
  const ticket = bench.begin()
  for (let calls = 0; calls < 2; calls++) bench.call(ticket, "S.Count")
  bench.restart([counter(Schema.Int.check(Schema.isLessThan(3)))])
  expect([bench.commit(ticket), bench.call(undefined, "S.Count")]).toEqual([["aborted"], 2])
})

it("keeps writers from a table that it has read by an index which has changed since, if another cluster decides", () => {
  const bench = new TransactionBench(People(Before!, [], "name"))
  bench.call(undefined, "S.Set", { row: { id: 1, name: "ann" } })
  bench.call(bench.begin(elsewhere), "S.Set", { row: { id: 2, name: "bob" } })
  bench.restart([People(Before!)])
  expect(bench.call(undefined, "S.Set", { row: { id: 3, name: "cat" } })).toBe("waits")
})

it("fails preflight once its home is overdue, if the deploy would migrate or index a service that it has used", () => {
  const bench = new TransactionBench(People(Before!))
  bench.call(undefined, "S.Set", { row: { id: 1, name: "ann" } })
  bench.call(bench.begin(elsewhere), "S.Set", { row: { id: 2, name: "bob" } })
  const failures = () =>
    [migrated, People(Before!, [], "name"), People(Before!)].map((next) => {
      const source = { parts: bench.bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
      return finish(preflight([compile(next)], source, [])).findings.flatMap(({ fails, text }) => fails ? [text] : [])
    })
  expect(failures()).toEqual([[], [], []])
  bench.pass(7000)
  const refusal = expect.stringMatching(/t1\.1 .* its home "elsewhere".* synod transactions end/)
  expect(failures()).toEqual([[refusal], [refusal], []])
})

it("holds up a migration of a table that has become optional, since its rows there cannot be converted", () => {
  const Rows = Table.schema(Old, { key: ({ id }) => id })
  const next = ReplicatedService.make("S", {
    rpcs: RpcGroup.make(Rpc.make("Ping")),
    state: Schema.Struct({ rows: Schema.optionalKey(Rows), calls: Schema.Int }),
    initial: { calls: 0 },
    migrations: [cents],
    handlers: { Ping: (state) => Effect.succeed([state, undefined]) },
  })
  const bench = new TransactionBench(version(Old))
  bench.call(undefined, "S.Set", { row: { id: 1, n: 5 } })
  const ticket = bench.begin(elsewhere)
  bench.call(ticket, "S.Set", { row: { id: 2, n: 6 } })
  bench.restart([next])
  const begun = () => (bench.pass(1), bench.pass(1), bench.bench.machine.recordOf("S").data.migrations)
  expect(begun()).toEqual([])
  bench.commit(ticket)
  expect(begun()).toEqual(["cents"])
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

it.each([["set", {}, { note: "kept" }], ["removed", { note: "old" }, {}]])(
  "keeps a field outside tables as it has %s it, if it goes on under a version without that field",
  (_, before, after) => {
    const Calls = Schema.Struct({ calls: Schema.Int })
    const Noted = Schema.Struct({ ...Calls.fields, note: Schema.optionalKey(Schema.String) })
    const having = (state: Schema.Codec<typeof Calls.Type, unknown>) =>
      ReplicatedService.make("S", {
        rpcs: RpcGroup.make(
          Rpc.make("Set", { payload: { next: state } }),
          Rpc.make("All", { success: state }).annotate(ReadOnly, true),
        ),
        ...{ state, initial: { calls: 0 } },
        handlers: { Set: (_, { next }) => Effect.succeed([next, undefined]), All: (all) => Effect.succeed([all, all]) },
      })
    const bench = new TransactionBench(having(Noted))
    bench.call(undefined, "S.Set", { next: { calls: 0, ...before } })
    const ticket = bench.begin()
    bench.call(ticket, "S.Set", { next: { calls: 1, ...after } })
    bench.restart([having(Calls)])
    bench.call(ticket, "S.Set", { next: { calls: 2 } })
    bench.commit(ticket)
    bench.restart()
    expect(bench.peek("S.All")).toEqual({ calls: 2, ...after })
  },
)

/** Its functions have the same text whatever their helpers are. */
const Users = (ofId: (id: string) => string, ofName: (name: string) => string, indexes = {}) => {
  const row = Schema.Struct({ id: Schema.String, name: Schema.String })
  const state = Table.schema(row, { key: ({ id }) => ofId(id), unique: { name: ({ name }) => ofName(name) }, indexes })
  return ReplicatedService.make("S", {
    rpcs: RpcGroup.make(Rpc.make("Set", { payload: row })),
    ...{ state, initial: Table.empty(state) },
    handlers: { Set: (rows, row) => Effect.sync(() => [Table.set(rows, row), undefined]) },
  })
}

const lower = (text: string) => text.toLowerCase()

const openWithAnn = (home?: typeof elsewhere) => {
  const bench = new TransactionBench(Users(String, String))
  bench.call(undefined, "S.Set", { id: "b", name: "bob" })
  const ticket = bench.begin(home)
  bench.call(ticket, "S.Set", { id: "A", name: "Ann" })
  return { bench, ticket }
}

it.each([
  ["another key", Users(lower, String), "aborted"],
  ["another key in an index", Users(String, lower), "aborted"],
  ["the same keys", Users(String, String), "open"],
])("is aborted only if the next version gives its row other keys (%s)", (_, next, fate) => {
  const { bench, ticket } = openWithAnn()
  bench.restart([next])
  expect(bench.commit(ticket)).toEqual([fate])
})

it("keeps no other writer from its table if an index is added, and the one that it has read stays", () => {
  const { bench } = openWithAnn(elsewhere)
  bench.restart([Users(String, String, { length: ({ name }: { name: string }) => name.length })])
  expect(["cat", "Ann"].map((name) => bench.call(undefined, "S.Set", { id: name, name }))).toEqual([null, "waits"])
})

it("keeps writers from its table if a helper has changed the index that it has read, although that is rebuilt at once", () => {
  const { bench } = openWithAnn(elsewhere)
  bench.restart([Users(String, (name) => name.toUpperCase())])
  expect(bench.call(undefined, "S.Set", { id: "c", name: "cat" })).toBe("waits")
})

it("may make all its calls, although a migration has converted its rows", () => {
  const bench = new TransactionBench(People(Before!))
  bench.call(undefined, "S.Set", { row: { id: 1, name: "ann" } })
  const ticket = bench.begin()
  for (let calls = 1; calls < maxTransactionCalls; calls++) bench.call(ticket, "S.Set", { row: { id: 2, name: "bob" } })
  bench.restart([People(After!, [toMail])])
  for (let slices = 0; slices < 3; slices++) bench.pass(1)
  expect([1, 2].map(() => bench.call(ticket, "S.All"))).toEqual([
    [{ id: 1, mail: "ann@x" }, { id: 2, mail: "bob@x" }],
    expect.stringContaining("makes more than"),
  ])
})
