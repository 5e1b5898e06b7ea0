/** Any state reaches the followers whole, and its write sets follow the change. */
import { describe, expect, it } from "@effect/vitest"
import { Chunk, Effect, Equal, HashMap, HashSet, Option, Schema } from "effect"
import { KeyValue, Table } from "@synod/synod"
import * as Log from "../../../src/model/Log.ts"
import { Bench } from "../Bench.ts"
import { Deployed, dice } from "../Deployed.ts"

class Person extends Schema.Class<Person>("Person")({ id: Schema.Int, born: Schema.Date }) {}
class Cat extends Schema.TaggedClass<Cat>()("Cat", { id: Schema.Int, lives: Schema.BigInt }) {}
class Dog extends Schema.TaggedClass<Dog>()("Dog", { id: Schema.Int }) {}

interface Item {
  readonly id: number
}

/** Kinds of elements, each with a way to make one. */
const items: Record<string, readonly [Schema.Codec<Item, unknown>, (id: number, n: number) => Item]> = {
  "plain structs": [Schema.Struct({ id: Schema.Int, text: Schema.String }), (id, n) => ({ id, text: `${n}` })],
  "structs without JSON of their own": [
    Schema.Struct({ id: Schema.Int, x: Schema.Number, y: Schema.optional(Schema.Int) }),
    (id, n) => ({ id, x: [1, Infinity][n % 2], ...[{}, { y: undefined }, { y: n }][n % 3] }),
  ],
  "classes": [Person, (id, n) => new Person({ id, born: new Date(n) })],
  "a union of classes": [
    Schema.Union([Cat, Dog]),
    (id, n) => n % 2 ? new Dog({ id }) : new Cat({ id, lives: BigInt(n) }),
  ],
  "options": [
    Schema.Struct({ id: Schema.Int, a: Schema.Option(Schema.Int), b: Schema.OptionFromOptionalKey(Schema.Int) }),
    (id, n) => ({ id, a: n % 2 ? Option.some(n) : Option.none(), b: n % 3 ? Option.some(n) : Option.none() }),
  ],
  "bytes": [Schema.Struct({ id: Schema.Int, bytes: Schema.Uint8Array }), (id, n) => ({ id, bytes: Uint8Array.of(n) })],
}

interface Shape<S> {
  readonly schema: Schema.Codec<S, unknown>
  readonly empty: S
  readonly set: (state: S, item: Item) => S
  readonly remove: (state: S, id: number) => S
}

const shape = <S>(
  schema: Schema.Codec<S, unknown>,
  empty: NoInfer<S>,
  set: Shape<NoInfer<S>>["set"],
  remove: Shape<NoInfer<S>>["remove"],
) => ({ schema, empty, set, remove }) as Shape<unknown>

const around = <S>(
  inner: Shape<unknown>,
  schema: Schema.Codec<S, unknown>,
  wrap: (part: unknown) => NoInfer<S>,
  open: (state: S) => unknown,
) =>
  shape(
    schema,
    wrap(inner.empty),
    (state, item) => wrap(inner.set(open(state), item)),
    (state, id) => wrap(inner.remove(open(state), id)),
  )

const shapesOf = (item: Schema.Codec<Item, unknown>): Record<string, Shape<unknown>> => {
  const Rows = Table.schema(item, { key: ({ id }) => id, indexes: { odd: ({ id }) => id % 2 } })
  const table = shape(Rows, Table.empty(Rows), (all, one) => Table.set(all, one), (all, id) => Table.remove(all, id))
  const others = (all: Iterable<Item>, id: number) => [...all].filter((one) => one.id !== id)
  const holder = Schema.Struct({ rows: table.schema })
  const Outer = Table.schema(holder, { key: () => 0 })
  class Box extends Schema.Class<Box>("Box")(holder.fields) {}
  const defaulted = Schema.Struct({ rows: table.schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed([]))) })
  return {
    "a table": table,
    "a table in a row": around(table, Outer, (rows) => Table.make(Outer, { rows }), ([one]) => one?.rows),
    "a table in a class": around(table, Box, (rows) => new Box({ rows }), ({ rows }) => rows),
    "a table in an Option": around(table, Schema.Option(table.schema), Option.some, Option.getOrThrow),
    "a table or null": around(table, Schema.NullOr(holder), (rows) => ({ rows }), (state) => state?.rows),
    "a table with a default": around(table, defaulted, (rows) => ({ rows }), ({ rows }) => rows),
    "a table under other keys": around(
      table,
      holder.pipe(Schema.encodeKeys({ rows: "r" })),
      (rows) => ({ rows }),
      ({ rows }) => rows,
    ),
    "an array": shape(Schema.Array(item), [], (all, one) => [one, ...others(all, one.id)], others),
    "a Chunk": shape(
      Schema.Chunk(item),
      Chunk.empty(),
      (all, one) => Chunk.append(all, one),
      (all) => Chunk.drop(all, 1),
    ),
    "a Log": shape(
      Log.schema(item),
      Log.empty(),
      Log.append,
      (all, id) =>
        Log.isEmpty(all)
          ? Log.empty(id)
          : id % 2
          ? Log.dropBefore(all, all.firstIndex + 1)
          : Log.truncateFrom(all, all.endIndex - 1),
    ),
    "a record": shape(
      Schema.Record(Schema.String, item),
      {},
      (all, one) => ({ ...all, [`k${one.id}`]: one }),
      (all, id) => Object.fromEntries(Object.entries(all).filter(([name]) => name !== `k${id}`)),
    ),
    "a Map": shape(
      Schema.ReadonlyMap(Schema.Int, item),
      new Map(),
      (all, one) => new Map(all).set(one.id, one),
      (all, id) => new Map(all.entries().filter(([key]) => key !== id)),
    ),
    "a Set": shape(
      Schema.ReadonlySet(item),
      new Set(),
      (all, one) => new Set(all).add(one),
      (all, id) => new Set(others(all, id)),
    ),
    "a HashMap": shape(
      Schema.HashMap(Schema.Struct({ id: Schema.Int }), item),
      HashMap.empty(),
      (all, one) => HashMap.set(all, { id: one.id }, one),
      (all, id) => HashMap.remove(all, { id }),
    ),
    "a HashSet": shape(
      Schema.HashSet(item),
      HashSet.empty(),
      (all, one) => HashSet.add(all, one),
      (all, id) => [...all].reduce((left, one) => one.id === id ? HashSet.remove(left, one) : left, all),
    ),
  }
}

for (const [what, [item, make]] of Object.entries(items)) {
  describe.each(Object.entries(shapesOf(item)))(`%s of ${what}`, (name, { empty, remove, schema, set }) => {
    it("is the same at a follower and after a restart, and a small change is a small write set", () => {
      const [draw, encode] = [dice(1), Schema.encodeSync(Schema.toCodecJson(schema))]
      let [service, model] = [new Deployed(schema, empty), empty]
      for (let step = 0; step < 40; step++) {
        const [id, n, removes] = [draw(8), draw(100), draw(3) === 0]
        const change = (state: unknown) => removes ? remove(state, id) : set(state, make(id, n))
        model = change(model)
        service.do(change)
        if (draw(12) === 0) service = service.deploy(schema, empty)
        if (draw(2) === 0) continue
        if (name.includes("Hash")) expect(service.look((state) => Equal.equals(state, model))).toBe(true)
        else expect(service.look(encode)).toEqual(encode(model))
      }
      service.do((state) => Array.from({ length: 200 }, (_, id) => make(10 + id, id)).reduce(set, state))
      service.do((state) => set(remove(state, 51), make(100, 7)))
      expect(service.written.length).toBeLessThan(500)
      expect(service.bench.defects).toEqual([])
    })
  })
}

describe("A change in place to a byte array", () => {
  const File = Schema.Struct({ name: Schema.String, bytes: Schema.Uint8Array })
  const Files = Table.schema(File, { key: ({ name }) => name })
  const State = Schema.Struct({
    own: Schema.Uint8Array,
    files: Files,
    map: Schema.HashMap(Schema.Int, Schema.Uint8Array),
  })
  const zero = () => Uint8Array.of(0)
  const initial = {
    own: zero(),
    files: Table.make(Files, { name: "a", bytes: zero() }),
    map: HashMap.make([1, zero()]),
  }
  const all = ({ files: [file], map, own }: typeof State.Type) => [own, file!.bytes, HashMap.getUnsafe(map, 1)]

  it("reaches the followers, wherever the array is", () => {
    const count = (state: typeof State.Type) => (all(state).forEach((bytes) => bytes[0]!++), state)
    const service = new Deployed(State, initial).do(count).do(count).deploy(State, initial).do(count).do(count)
    expect(service.look((state) => all(state).map(([first]) => first))).toEqual([4, 4, 4])
  })
})

it("a put carries its value once, although that is in its row and in its change", () => {
  const bench = new Bench(KeyValue)
  bench.call(bench.open(), "KeyValue.Put", { key: "k", value: "a value of some length" })
  expect(bench.driver.commands.join().match(/a value of some length/g)).toHaveLength(1)
})

it("a call that changes 100,000 rows travels in parts, and is installed with the last one", () => {
  const Rows = Table.schema(Schema.Int, { key: (id) => id })
  const service = new Deployed(Rows, Table.empty(Rows)).do(() => Table.fromIterable(Rows, Array(100_000).keys()))
  expect(service.bench.driver.commands.length).toBeGreaterThan(10)
  expect(service.look(Table.size)).toBe(100_000)
})
