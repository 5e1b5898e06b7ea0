import { describe, expect, it } from "@effect/vitest"
import { Chunk, DateTime, HashMap, HashSet, Option, Schema } from "effect"
import * as Table from "../../../src/model/Table.ts"
import { differenceOf } from "../../../src/replicated/machine/commands/Digest.ts"
import { compiledSum, interpretedSum, ofPrimitives } from "../../../src/replicated/machine/stored/differences.ts"
import * as Store from "../../../src/services/keyvalue/store.ts"

class Account extends Schema.Class<Account>("Account")({ owner: Schema.String, balance: Schema.Int }) {}
class Closed extends Schema.TaggedClass<Closed>()("Closed", { at: Schema.Int }) {}
const Small = Schema.Literals([0, 1, 2, 3])
const Name = Schema.Literals(["a", "b", "c", "constructor"])

interface Tree {
  readonly value: number
  readonly children: ReadonlyArray<Tree>
}
const Tree: Schema.Codec<Tree> = Schema.Struct({
  value: Small,
  children: Schema.Array(Schema.suspend((): Schema.Codec<Tree> => Tree)).check(Schema.isMaxLength(2)),
})

const schemas: Record<string, Schema.Codec<unknown, unknown>> = {
  struct: Schema.Struct({ a: Small, b: Schema.optionalKey(Name), c: Schema.NullOr(Schema.Boolean), d: Schema.BigInt }),
  record: Schema.Record(Schema.String, Schema.Array(Small)),
  tuple: Schema.TupleWithRest(Schema.Tuple([Name]), [Small, Schema.Boolean]),
  classes: Schema.Array(Schema.Union([Account, Closed, Schema.Null])),
  tagged: Schema.Union([Schema.TaggedStruct("A", { n: Small }), Schema.TaggedStruct("B", { n: Small })]),
  tree: Tree,
  json: Schema.Json,
  map: Schema.ReadonlyMap(Name, Schema.Option(Small)),
  set: Schema.ReadonlySet(Small),
  hashMap: Schema.HashMap(Schema.Struct({ name: Name }), Schema.HashSet(Small)),
  chunk: Schema.Chunk(Small),
  times: Schema.Struct({ date: Schema.DateTimeUtc, text: Schema.FiniteFromString }),
}

describe.each(Object.entries(schemas))("The digest of a %s", (_, schema) => {
  const difference = differenceOf(schema)
  const codec = Schema.fromJsonString(Schema.toCodecJson(schema))
  const stored = (value: unknown) => Schema.decodeSync(codec)(Schema.encodeSync(codec)(value))
  const options = { arbitrary: { runs: 40, seed: 1 } }

  it.prop("is the same by way of any other value, and after storing", [schema, schema], ([now, before]) => {
    const direct = difference(now, undefined)
    expect(difference(before, undefined) + difference(now, before) | 0).toBe(direct)
    expect(difference(stored(now), undefined)).toBe(direct)
  }, options)
})

describe("The digest", () => {
  const digestOf = <A>(schema: Schema.Codec<A, unknown>, value: NoInfer<A>) => differenceOf(schema)(value, undefined)
  const differ = <A>(schema: Schema.Codec<A, unknown>, ...values: Array<NoInfer<A>>) =>
    expect(new Set(values.map((value) => digestOf(schema, value))).size).toBe(values.length)

  it("tells apart values that differ in one place", () => {
    differ(Schema.Number, 0, 1, -1, 0.5, 2 ** 32, 2 ** 32 + 1, NaN, 1_800_000_000_000, 1_800_000_000_001)
    differ(Schema.Array(Schema.String), [], [""], ["a", "b"], ["b", "a"], ["ab"], ["a", "b", ""])
    differ(Schema.Json, null, "null", {}, [], [[]], { a: {} }, { b: {} }, { a: 1, b: 2 }, { a: 2, b: 1 }, true, "true")
    differ(Schema.Option(Schema.Int), Option.none(), Option.some(0), Option.some(1))
    differ(Schema.Chunk(Schema.Int), Chunk.make(1), Chunk.make(1, 1), Chunk.make(1, 2), Chunk.make(2, 1))
    differ(Schema.HashSet(Schema.Int), HashSet.empty(), HashSet.make(3), HashSet.make(1, 2))
    const map = Schema.HashMap(Schema.String, Schema.Int)
    differ(map, HashMap.make(["a", 1], ["b", 2]), HashMap.make(["a", 2], ["b", 1]), HashMap.make(["a", 1]))
    differ(Schema.Date, new Date(1), new Date(2))
    differ(Schema.DateTimeUtc, DateTime.makeUnsafe(1), DateTime.makeUnsafe(2))
    differ(Account, new Account({ owner: "a", balance: 1 }), new Account({ owner: "a", balance: 2 }))
  })

  it("tells apart long texts that differ in one character, whatever was hashed before", () => {
    const text = "aé€😀".repeat(1000)
    const changed = [0, 5, 2044, 2045, 2050, text.length - 5].map((at) => `${text.slice(0, at)}b${text.slice(at + 1)}`)
    const first = digestOf(Schema.String, "x".repeat(65))
    differ(Schema.String, text, `${text}\0`, ...changed)
    expect(digestOf(Schema.String, "x".repeat(65))).toBe(first)
  })

  const Fields = Schema.Array(Schema.Tuple([Schema.String, Small, Small]))
  it.prop("is the same where new code is forbidden, whatever the fields are called", [Fields], ([drawn]) => {
    const all = [...drawn, [`"]; throw 1 //\u2028\\`, 1, 2] as const]
    const fields = new Map(all.map(([name]) => [name, ofPrimitives]))
    const [next, last] = [1, 2].map((side) => Object.fromEntries(all.map((field) => [field[0], field[side]])))
    expect(compiledSum(fields)(next!, last!)).toBe(interpretedSum(fields)(next!, last!))
  })

  it("ignores what a snapshot does not hold: the order of keys, -0, and other properties of an instance", () => {
    expect(digestOf(Schema.Json, { a: 0, b: 1 })).toBe(digestOf(Schema.Json, { b: 1, a: -0 }))
    const account = () => new Account({ owner: "a", balance: 1 })
    expect(digestOf(Account, Object.assign(account(), { cache: 7 }))).toBe(digestOf(Account, account()))
  })

  it("ignores bytes, which a handler can change unnoticed", () => {
    expect(digestOf(Schema.Uint8Array, Uint8Array.of(1))).toBe(digestOf(Schema.Uint8Array, Uint8Array.of(2)))
  })

  it("covers the key-value store with its leases, and tables", () => {
    const put = (store: Store.Store, value: string, lease?: string) =>
      Store.put(store, { key: "k", value, ...lease && { lease } }, 1)[0]
    const [short, long] = [Store.grant(Store.empty, "l", 1, 0), Store.grant(Store.empty, "l", 2, 0)]
    differ(Store.Store, Store.empty, put(Store.empty, "a"), put(Store.empty, "b"), short, long, put(short, "a", "l"))
    const schema = Table.schema(Schema.Tuple([Schema.String, Schema.Int]), { key: ([key]) => key })
    differ(
      schema,
      Table.empty(schema),
      Table.make(schema, ["a", 1]),
      Table.make(schema, ["a", 2]),
      Table.make(schema, ["b", 1]),
    )
  })

  const Row = Schema.Struct({ key: Schema.String, count: Schema.Int })
  const rows = (count: number) => Array.from({ length: count }, (_, index) => ({ key: `k${index}`, count: index }))

  it("reads only the rows that have changed", () => {
    let reads = 0
    const counting = rows(5000).map(({ count, key }) =>
      [key, {
        key,
        get count() {
          reads++
          return count
        },
      }] as const
    )
    const changed = { key: "k7", count: -1 }
    const hashed = HashMap.fromIterable(counting)
    const record = Object.fromEntries(counting)
    reads = 0
    differenceOf(Schema.Record(Schema.String, Row))({ ...record, k7: changed }, record)
    expect(reads).toBe(1)
    const next = HashMap.set(hashed, "k7", changed)
    reads = 0
    differenceOf(Schema.HashMap(Schema.String, Row))(next, hashed)
    expect(reads).toBe(1)
  })
})
