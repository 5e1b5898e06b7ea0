/** No value that passes a Schema of ours kills a read. The values are drawn from those Schemas. */
import { Buffer } from "node:buffer"
import { describe, expect, it } from "@effect/vitest"
import { Arbitrary, Effect, Exit, Option, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { compare, Key } from "../../../src/model/table/Key.ts"
import { propsOf } from "../../../src/replicated/machine/service/annotations.ts"
import { StoredTables, tablesIn } from "../../../src/replicated/machine/rows/StoredTables.ts"
import { procedures as ofOperator } from "../../../src/replicated/wire/rows.ts"
import { builtIn } from "../../../src/serve/services.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { Bench, exitOf } from "../Bench.ts"

const drawn = <A>(schema: Schema.Codec<A, unknown>, count: number, size = 3) =>
  Random.withSeed(Arbitrary.sampleEffect(Arbitrary.schema(schema), { count, size }), 1)

const Row = Schema.Struct({ key: Key, other: Key })
const Rows = Table.schema(Row, { key: ({ key }) => key, indexes: { other: ({ other }) => other } })

const bound = Schema.optional(Key)
const Query = Schema.Struct({
  index: Schema.optional(Schema.Literal("other")),
  reverse: Schema.Boolean,
  after: Schema.optional(Table.Cursor),
  condition: Schema.Literals(["equals", "prefix", "gt", "gte", "lt", "lte"]),
  bound,
})

const read = (rows: typeof Rows.Type, { bound, condition, ...rest }: typeof Query.Type) => {
  const query = { ...rest, [condition]: bound }
  const page = Table.page(rows, { ...query, limit: 3 })
  const first = Option.getOrNull(Table.first(rows, query))
  return JSON.stringify([page.rows, first, Table.count(rows, query), [...Table.keys(rows, query)].slice(0, 3)])
}

const Pages = ReplicatedService.make("Pages", {
  rpcs: RpcGroup.make(
    Rpc.make("Fill", { payload: Schema.Array(Row) }),
    Rpc.make("Read", { payload: Query, success: Schema.String }).annotate(ReadOnly, true),
    Rpc.make("Call", { payload: Query, success: Schema.String }),
  ),
  state: Rows,
  initial: Table.empty(Rows),
  handlers: {
    *Fill(rows, added) {
      return [Table.setMany(rows, added), undefined]
    },
    *Read(rows, query) {
      return [rows, read(rows, query)]
    },
    *Call(rows, query) {
      return [rows, read(rows, query)]
    },
  },
})

const filled = (bench: Bench) =>
  Effect.map(drawn(Row, 30), (rows) => {
    const session = bench.open()
    bench.call(session, "Pages.Fill", rows)
    return { bench, session }
  })

const moveToStore = ({ driver, machine }: Bench) => {
  const tables = machine.tables = new StoredTables(new Stores(new MemoryEngine(Effect.void)).open(), 1000)
  for (const table of tablesIn(machine.records)) tables.adopt(machine.records, table)
  while (tables.write(machine.records, { batches: machine.batches, underWay: 0 }) > 0);
  machine.readRecords()
  driver.evaluator = undefined
}

const json = (value: unknown): Schema.Json => JSON.parse(JSON.stringify(value))

describe("Any cursor, key or bound", () => {
  it.effect("gives the same rows in the heap, in a store and in a transaction", () =>
    Effect.gen(function* () {
      const [heap, stored] = [yield* filled(new Bench(Pages)), yield* filled(new Bench(Pages))]
      moveToStore(stored.bench)
      const transaction = { id: "t", number: 0, beganMs: 0, deadlineMs: 1000, timeoutMs: 1000, home: null }
      for (const query of (yield* drawn(Query, 200)).map(json)) {
        const exit = heap.bench.query("Pages.Read", query)
        expect(exit, JSON.stringify(query)).toMatchObject({ _tag: "Success" })
        expect(stored.bench.query("Pages.Read", query), JSON.stringify(query)).toEqual(exit)
        expect(exitOf(heap.bench.call(heap.session, "Pages.Read", query, { transaction }))).toEqual(exit)
      }
      // An older version stops at a lock with any other cursor, when it installs that.
      const ranges = heap.bench.machine.transactions.image!.open[0]!.locks.flatMap((lock) =>
        lock._tag === "Range" ? [lock.range] : []
      )
      const cursors = ranges.flatMap(({ after, index }) => index === undefined && after !== undefined ? [after] : [])
      expect(new Set(cursors.map((cursor) => compare(...cursor)))).toEqual(new Set([0]))
    }))

  it("continues after the row that a cursor of an index names, in the table's own order", () => {
    const rows = Table.fromIterable(Rows, [1, 2, 3].map((key) => ({ key, other: -key })))
    const after = Option.getOrThrow(Table.page(rows, { index: "other", limit: 2 }).next)
    expect([false, true].map((reverse) => [...Table.keys(rows, { after, reverse })])).toEqual([[3], [1]])
  })

  it.effect("keeps its outcome in a log of commands, where such a cursor has killed a call, but kills no read there", () =>
    Effect.map(filled(Bench.ofCommands(Pages)), ({ bench, session }) => {
      const query = { after: [1, 2], condition: "gt", reverse: false }
      expect(exitOf(bench.call(session, "Pages.Call", query))).toMatchObject({ _tag: "Died" })
      expect(bench.query("Pages.Read", query)).toMatchObject({ _tag: "Success" })
    }))
})

it.effect.each(builtIn.map((service) => [service.name, service] as const))(
  "no payload kills a read of %s",
  ([name, service]) =>
    Effect.gen(function* () {
      const bench = new Bench(...builtIn)
      const session = bench.open()
      const inputs = yield* Effect.forEach(service.rpcs.requests, ([tag, rpc]) => {
        const { isReadOnly, payload } = bench.machine.services.get(name)!.service.procedures.get(tag)!
        const schema = Schema.toEncoded(Schema.toCodecJson(propsOf(rpc).payloadSchema as Schema.Codec<unknown>))
        return Effect.map(
          drawn(schema, isReadOnly ? 40 : 6),
          (all) => ({ isReadOnly, tag, all: all.filter((one) => Exit.isSuccess(payload.decode(one))) }),
        )
      })
      for (const { all, isReadOnly, tag } of inputs) {
        if (!isReadOnly) all.forEach((payload) => bench.call(session, `${name}.${tag}`, payload))
      }
      const died = inputs.filter(({ isReadOnly }) => isReadOnly).flatMap(({ all, tag }) =>
        all.map((payload) => ({ tag, payload, ...bench.query(`${name}.${tag}`, payload) }))
      ).filter(({ _tag }) => _tag === "Died")
      expect(died.slice(0, 3)).toEqual([])
    }),
)

it.effect.each([ofOperator.list, ofOperator.get, ofOperator.check])(
  "no payload kills an operator's $name",
  ({ name, payload }) =>
    Effect.gen(function* () {
      const { bench } = yield* filled(new Bench(Pages))
      const located = bench.machine.find("Pages", name) as Exclude<ReturnType<typeof bench.machine.find>, string>
      const texts = (yield* drawn(Key, 40)).flatMap((key) => [JSON.stringify(key), String(key)])
      const bookmarks = (yield* drawn(Table.Cursor, 80)).map((cursor, at) =>
        Buffer.from(JSON.stringify([at % 4 < 2 ? null : "other", false, cursor])).toString("base64url")
      )
      const exits = (yield* drawn(payload as Schema.Codec<object, unknown>, 80)).flatMap((any, at) => {
        const plausible = {
          mode: "insert",
          rows: [],
          key: texts[at],
          ...at % 2 ? { after: bookmarks[at] } : { gte: texts[at] },
        }
        return [any, { ...plausible, ...at % 4 >= 2 && { index: "other" } }]
          .map((one) => bench.machine.query(located, name, { ...one, table: "Pages" }, 0))
      })
      expect(exits.filter(({ _tag }) => _tag === "Died").slice(0, 3)).toEqual([])
      expect(exits.map(({ _tag }) => _tag)).toContain("Success")
    }),
)
