/** A state or a row is stored beside its actor's key if it is a plain struct, and otherwise in the field `value`. */
import { expect, it } from "@effect/vitest"
import { Effect, identity, Predicate, type Record, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, type ReplicatedService, Table } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { preflight } from "../../src/replicated/machine/deploy/preflight.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import { finish } from "../../src/replicated/machine/snapshot/Work.ts"
import { MemoryEngine } from "../../src/storage/rows/Engine.ts"
import { Stores } from "../../src/storage/rows/Store.ts"
import { Bench } from "../replicated/Bench.ts"
import { defectOf, inCluster } from "./fixture.ts"

const Plain = Schema.Struct({ id: Schema.Int, price: Schema.optionalKey(Schema.Int) })
class Item extends Schema.Class<Item>("Item")(Plain.fields) {}
type ItemSchema = Schema.Codec<typeof Plain.Type, unknown>

const wrapped: Record.ReadonlyRecord<string, ItemSchema> = {
  class: Item,
  brand: Plain.pipe(Schema.brand("Item")),
  refinement: Plain.pipe(Schema.refine((item): item is typeof Plain.Type => Predicate.isObject(item))),
}

const Shop = Actor.make("Shop", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Put"), Rpc.make("Prices", { success: Schema.String })),
})

const shop = (schema: ItemSchema, ...migrations: ReadonlyArray<Migration.Migration>) => {
  const make = Schema.decodeUnknownSync(schema)
  return Actor.implement(Shop, {
    state: schema,
    initial: make({ id: 0 }),
    tables: { items: Table.schema(schema, { key: "id" }) },
    migrations,
    handlers: {
      *Put(_, self) {
        yield* self.set(make({ id: 1, price: 5 }))
        yield* self.items.set(make({ id: 1, price: 7 }))
      },
      *Prices(_, self) {
        return [yield* self.state, ...yield* self.items.range()].map(({ price }) => price).join()
      },
    },
  })
}

const put = Effect.flatMap(Shop.client, (at) => at("a").Put())
const prices = Effect.flatMap(Shop.client, (at) => at("a").Prices())
const deploy = (service: ReplicatedService.Any) => TestCluster.use(({ deploy }) => deploy([service]))

/** Why `preflight` fails a version, on the data of an earlier one. */
const faultsOf = (before: ReplicatedService.Any, after: ReplicatedService.Any): string => {
  const bench = new Bench(before)
  bench.call(bench.open(), "Shop.Put", { key: "a", payload: null })
  const source = { parts: bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
  const { findings } = finish(preflight([compile(after)], source, []))
  return findings.flatMap(({ fails, text }) => fails ? [text] : []).join("\n")
}

const tables = ["state.actors", "state.items"] as const
const Price = Schema.Struct({ price: Schema.optionalKey(Schema.Int) })
const Within = Schema.Struct({ value: Plain })
const inCents = ({ price }: typeof Price.Type) => price === undefined ? {} : { price: 100 * price }

const wrap = tables.map((table) =>
  Migration.rows(`wrap ${table}`, { table, from: Plain, to: Within, convert: (value) => ({ value }) })
)
const unwrap = tables.map((table) =>
  Migration.rows(`unwrap ${table}`, { table, from: Within, to: Plain, convert: ({ value }) => value })
)
const centsBeside = tables.map((table) =>
  Migration.rows(`cents ${table}`, { table, from: Price, to: Price, convert: inCents })
)
const centsWithin = tables.map((table) =>
  Migration.rows(`cents ${table}`, {
    table,
    from: Within,
    to: Within,
    convert: ({ value }) => ({ value: { ...value, ...inCents(value) } }),
  })
)

const blind = 'write "from" and "to" as Schema.Struct({ value: ... })'

for (const [kind, schema] of Object.entries(wrapped)) {
  inCluster(`a step that misses the field "value" is refused, and works once it names it: ${kind}`, function* () {
    yield* put
    yield* deploy(shop(schema, ...centsBeside))
    expect((yield* Effect.flip(prices)).message).toContain(blind)
    yield* deploy(shop(schema, ...centsWithin))
    expect(yield* prices).toBe("500,700")
  }, { services: [shop(schema)] })

  inCluster(`a struct that becomes a ${kind}, and a struct again, names the step that it needs`, function* () {
    yield* put
    yield* deploy(shop(schema))
    expect(yield* defectOf(prices)).toContain("convert: (value) => ({ value })")
    yield* deploy(shop(schema, ...wrap))
    expect(yield* prices).toBe("5,7")
    yield* deploy(shop(Plain, ...wrap))
    expect(yield* defectOf(prices)).toContain("convert: ({ value }) => value")
    yield* deploy(shop(Plain, ...wrap, ...unwrap))
    expect(yield* prices).toBe("5,7")
  }, { services: [shop(Plain)] })
}

it("preflight names the cure for each table whose rows are in the other layout", () => {
  expect(faultsOf(shop(Plain), shop(Item))).toMatch(/state.actors.*\(\{ value \}\).*state.items.*\(\{ value \}\)/s)
  expect(faultsOf(shop(Item), shop(Plain))).toMatch(/state.actors.*\) => value.*state.items.*\) => value/s)
})

it("a row that is refused for its own fields gets no advice about the layout", () => {
  const Named = Schema.Struct({ ...Plain.fields, id: Schema.Literal(0) })
  for (const [before, after] of [[Plain, Named], [Item, Named.pipe(Schema.brand("Named"))]] as const) {
    const faults = faultsOf(shop(before), shop(after))
    expect(faults).toContain("state.actors")
    expect(faults).not.toContain("Migration.rows")
  }
})

it("preflight fails each step that can see only the wrapper", () => {
  const table = "state.items"
  const Nothing = Schema.Struct({})
  const steps = [
    ...centsBeside,
    Migration.rows("add", { table, from: Nothing, to: Price, convert: () => ({ price: 1 }) }),
    Migration.rows("drop", { table, from: Price, to: Nothing, convert: () => ({}) }),
    Migration.rows("required", { table, from: Plain, to: Plain, convert: identity }),
  ]
  for (const step of steps) expect(faultsOf(shop(Item), shop(Item, step)), step.name).toContain(blind)
  expect(faultsOf(shop(Plain), shop(Item, ...wrap, ...centsBeside))).toContain(blind)
})

inCluster("one step converts a table that has rows of both layouts", function* () {
  yield* put
  yield* deploy(shop(Item))
  const other = (yield* Shop.client)("b")
  yield* other.Put()
  const Either = Schema.Struct({
    id: Schema.optionalKey(Schema.Int),
    ...Price.fields,
    value: Schema.optionalKey(Plain),
  })
  const Loose = Schema.Struct({ id: Either.fields.id, ...Price.fields })
  const steps = tables.map((table) =>
    Migration.rows(`wrap ${table}`, {
      table,
      from: Either,
      to: Schema.Struct({ value: Loose }),
      convert: ({ value, ...fields }) => ({ value: value ?? fields }),
    })
  )
  yield* deploy(shop(Item, ...steps))
  expect([yield* prices, yield* other.Prices()]).toEqual(["5,7", "5,7"])
}, { services: [shop(Plain)] })

inCluster("a step for the struct runs before the one that wraps it", function* () {
  yield* put
  yield* deploy(shop(Item, ...centsBeside, ...wrap))
  expect(yield* prices).toBe("500,700")
}, { services: [shop(Plain)] })

inCluster("a step that the data has had is not refused, nor is its reversal", function* () {
  yield* put
  const back = tables.map((table) =>
    Migration.rows(`back ${table}`, { table, from: Price, to: Price, convert: identity, reverses: `cents ${table}` })
  )
  yield* deploy(shop(Item, ...centsBeside, ...back))
  expect(yield* prices).toBe("5,7")
}, { services: [shop(Item, ...centsBeside)] })

const Items = Table.schema(Plain, { key: "id" })
const withTable = (name: "old" | "new", ...migrations: ReadonlyArray<Migration.Migration>) =>
  Actor.implement(Shop, {
    tables: { [name]: Items },
    migrations,
    handlers: {
      Put: (_, self) => self[name]!.set({ id: 1, price: 7 }),
      Prices: (_, self) => Effect.map(self[name]!.range(), (rows) => rows.map(({ price }) => price).join()),
    },
  })

inCluster("a step moves a table for which it calls Actor.storedTable twice", function* () {
  yield* put
  const rename = Migration.state("rename", {
    from: Schema.Struct({ old: Actor.storedTable(Shop, Items) }),
    to: Schema.Struct({ new: Actor.storedTable(Shop, Items) }),
    convert: ({ old }) => ({ new: old }),
  })
  yield* deploy(withTable("new", rename))
  expect(yield* prices).toBe("7")
}, { services: [withTable("old")] })

it("an actor that had no state is told how to gain a class", () => {
  const before = withTable("old")
  const after = (...migrations: ReadonlyArray<Migration.Migration>) =>
    Actor.implement(Shop, {
      state: Item,
      initial: new Item({ id: 0 }),
      tables: { old: Items },
      migrations,
      handlers: { Put: () => Effect.void, Prices: () => Effect.succeed("") },
    })
  expect(faultsOf(before, after())).toContain("from Schema.Struct({}) to Schema.Struct({ value: ... })")
  const convert = () => ({ value: { id: 0 } })
  const gain = Migration.rows("gain", { table: "state.actors", from: Schema.Struct({}), to: Within, convert })
  expect(faultsOf(before, after(gain))).toBe("")
})
