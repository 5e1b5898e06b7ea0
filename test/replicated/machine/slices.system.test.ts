/** Snapshots of large tables, written and read in steps. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Equal, Exit, HashMap, Option, Schema, SchemaGetter } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService, Table } from "../../../src/mod.ts"
import { restoring } from "../../../src/replicated/machine/engines.ts"
import { compile } from "../../../src/replicated/machine/service/Procedure.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { piecesOf } from "../../../src/replicated/machine/snapshot/json.ts"
import { finish, type Work } from "../../../src/replicated/machine/snapshot/Work.ts"
import { Bench } from "../Bench.ts"

/** How often a row has been encoded or decoded. */
let converted = 0
const counted = SchemaGetter.transform((text: string) => (converted++, text))
const Name = Schema.String.pipe(Schema.decodeTo(Schema.String, { decode: counted, encode: counted }))

const Row = Schema.Struct({ id: Schema.Int, name: Name, big: Schema.BigInt })
const Rows = Table.schema(Row, {
  key: ({ id }) => id,
  indexes: { digit: ({ id }) => id % 10 },
  unique: { name: ({ name }) => name },
  weight: ({ name }) => name.length,
})
const rowOf = (id: number) => ({ id, name: `n${id}`, big: BigInt(id) })
const tableOf = (size: number) => Table.fromIterable(Rows, Array.from({ length: size }, (_, id) => rowOf(id)))
const large = tableOf(3000)

class Shop extends Schema.Class<Shop>("Shop")({ rows: Rows }) {}
const Groups = Table.schema(Schema.Struct({ group: Schema.Int, rows: Rows }), { key: ({ group }) => group })
const groupsOf = (...sizes: ReadonlyArray<number>) =>
  Table.fromIterable(Groups, sizes.map((size, group) => ({ group, rows: tableOf(size) })))
const Old = Schema.Record(Schema.String, Schema.Int)
const Migrated = Table.migrate(Rows, Old, (old) => Object.values(old).map(rowOf))
const WithDefault = Schema.Struct({ rows: Rows.pipe(Schema.withDecodingDefaultKey(Effect.succeed([]))) })

type Case = readonly [schema: Schema.Codec<unknown, unknown>, state: unknown]

const sliced: Record<string, Case> = {
  "a table": [Rows, large],
  "a struct of tables": [Schema.Struct({ a: Rows, n: Schema.Int, b: Rows }), { a: large, n: 1, b: tableOf(2000) }],
  "a class": [Shop, new Shop({ rows: large })],
  "optional keys": [Schema.Struct({ a: Schema.optionalKey(Rows), b: Schema.optional(Rows) }), { b: large }],
  "a table with a default": [WithDefault, { rows: large }],
  "a union": [Schema.Union([Schema.String, Rows]), large],
  "an Option": [Schema.Option(Rows), Option.some(large)],
  "a HashMap": [Schema.HashMap(Schema.String, Rows), HashMap.make(["a", large])],
  "many small tables": [Schema.Array(Rows), Array.from({ length: 30 }, () => tableOf(100))],
  "tables in the rows of a table": [Groups, groupsOf(3, 3000, ...Array.from({ length: 1100 }, () => 1))],
  "a table that was migrated": [Migrated, large],
}

const whole: Record<string, Case> = {
  "renamed keys": [Schema.Struct({ rows: Rows }).pipe(Schema.encodeKeys({ rows: "r" })), { rows: large }],
  "a table as text": [Schema.fromJsonString(Schema.toCodecJson(Rows)), large],
}

const serviceOf = (state: Schema.Codec<unknown, unknown>, initial: unknown) =>
  ReplicatedService.make("S", { rpcs: RpcGroup.make(), state, initial, handlers: {} })

/** Runs an iterator to its end. Returns what it yields, its result, and the most rows that one step has converted. */
const stepped = <Y, A>(begin: () => Iterator<Y, A>) => {
  const yielded: Array<Y> = []
  let most = 0
  converted = 0
  for (const work = begin();; converted = 0) {
    const next = work.next()
    most = Math.max(most, converted)
    if (next.done === true) return { yielded, most, result: next.value }
    yielded.push(next.value)
  }
}

const roundTrip = ([schema, state]: Case) => {
  const { commands: { difference, reader, writer }, validateAndFreeze } = compile(serviceOf(schema, state))
  validateAndFreeze(state)
  const written = stepped(() => piecesOf(writer.encode(state)))
  const text = written.yielded.join("")
  expect(text).toBe(JSON.stringify(Schema.encodeSync(Schema.toCodecJson(schema))(state)))
  const read = stepped(() => reader.decode(JSON.parse(text)))
  const restored = Exit.isSuccess(read.result) ? read.result.value : expect.fail(String(read.result.cause))
  converted = 0
  expect(difference(validateAndFreeze(restored), undefined)).toBe(difference(state, undefined))
  const most = Math.max(written.most, read.most, converted)
  expect(Equal.equals(restored, state)).toBe(true)
  return { most, restored }
}

const decode = (schema: Schema.Codec<unknown, unknown>, initial: unknown, json: unknown) =>
  finish(compile(serviceOf(schema, initial)).commands.reader.decode(json))

describe("A large state", () => {
  it.each(Object.entries(sliced))("in %s has its usual JSON and digest, and no step takes all rows", (_, one) => {
    expect(roundTrip(one).most).toBeLessThan(2500)
  })

  it.each(Object.entries(whole))("with %s is converted whole, since a transformation needs the rows", (_, one) => {
    expect(roundTrip(one).most).toBeGreaterThanOrEqual(3000)
  })

  it("gets its indexes and its weight back", () => {
    const restored = roundTrip([Rows, large]).restored as typeof large
    const byDigit = (table: typeof large) => Array.from(Table.range(table, { index: "digit" }), ({ id }) => id)
    expect(byDigit(restored)).toEqual(byDigit(large))
    expect(Table.weight(restored)).toBe(Table.weight(large))
  })

  it("is still read from an older form, and from a snapshot that lacks it", () => {
    expect(decode(Migrated, large, { a: 0, b: 1 })).toEqual(Exit.succeed(tableOf(2)))
    expect(Equal.equals(decode(WithDefault, { rows: large }, {}), Exit.succeed({ rows: tableOf(0) }))).toBe(true)
  })

  it.each([
    ["a row that does not match", { id: "x" }, /\[3000\]\["id"\]/],
    ["a property that the Schema lacks", { id: 3000, name: "new", big: "1", more: 1 }, /more/],
    ["a key that comes twice", { id: 0, name: "new", big: "1" }, /key 0/],
    ["a broken unique index", { id: 3000, name: "n0", big: "1" }, /"name"/],
  ])("is refused with %s", (_, row, fault) => {
    const json = [...Schema.encodeSync(Schema.toCodecJson(Rows))(large) as ReadonlyArray<unknown>, row]
    const exit = decode(Rows, large, json)
    expect(Exit.isFailure(exit) && String(exit.cause)).toMatch(fault)
  })
})

describe("A snapshot in steps", () => {
  const Blobs = Table.schema(Schema.Struct({ id: Schema.Int, bytes: Schema.Uint8Array }), { key: ({ id }) => id })
  const Store = ReplicatedService.make("Store", {
    rpcs: RpcGroup.make(Rpc.make("Change")),
    state: Schema.Struct({ rows: Rows, blobs: Blobs }),
    initial: {
      rows: large,
      blobs: Table.fromIterable(Blobs, Array.from({ length: 2000 }, (_, id) => ({ id, bytes: new Uint8Array(1) }))),
    },
    handlers: {
      *Change({ blobs, rows }) {
        for (const { bytes } of blobs) bytes[0] = 1
        return [{ blobs, rows: Table.remove(rows, 2999) }, undefined]
      },
    },
  })

  it("holds the state of its beginning, even of bytes that a handler changes in place", () => {
    const bench = new Bench(Store)
    const session = bench.open()
    const before = Image.encode(bench.contents, 1000)
    const rest: Array<string> = []
    const work = Image.writing(bench.contents, (part) => rest.push(part), 1000)
    work.next()
    bench.call(session, "Store.Change")
    expect(Image.encode(bench.contents, 1000)).not.toEqual(before)
    expect([finish(work), ...rest]).toEqual(before)
  })

  it("leaves a machine as it is until it is read to its end", () => {
    const [source, target] = [new Bench(Store), new Bench(Store)]
    source.call(source.open(), "Store.Change")
    const before = target.image
    const work: Work<void> = restoring(target.machine, Image.decode(source.image))
    let steps = 0
    while (work.next().done !== true) if (++steps % 8 === 0) expect(target.image).toEqual(before)
    expect(steps).toBeGreaterThan(16)
    expect(target.image).toEqual(source.image)
  })
})
