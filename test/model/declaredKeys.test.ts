/** Tables whose keys are the names of fields. Functions that pick those fields are their twin. */
import { Effect, Option, Random, Schema } from "effect"
import { expect, expectTypeOf, it } from "vitest"
import { Table } from "../../src/mod.ts"
import { definedBy } from "../../src/model/table/schema.ts"
import { Dice } from "../../src/testing/faults/Dice.ts"

const Loan = Schema.Struct({
  title: Schema.String,
  copy: Schema.Int,
  reader: Schema.NullOr(Schema.String),
  shelf: Schema.optionalKey(Schema.Int),
  untilMs: Schema.optional(Schema.Finite),
  since: Schema.optionalKey(Schema.Date),
})

const Loans = Table.schema(Loan, {
  key: ["title", "copy"],
  indexes: { reader: "reader", place: ["shelf", "reader"], initial: ({ title }) => title.charAt(0) },
  due: "untilMs",
})

const Twin = Table.schema(Loan, {
  key: ({ copy, title }) => [title, copy],
  indexes: {
    reader: ({ reader }) => reader,
    place: ({ reader, shelf }) => shelf === undefined || reader === null ? undefined : [shelf, reader],
    initial: ({ title }) => title.charAt(0),
  },
  due: ({ untilMs }) => untilMs,
})

it("gives drawn rows the order that functions give them, and leaves out those that lack a field", () => {
  const dice = new Dice(Effect.runSync(Random.withSeed(Effect.service(Random.Random), 1)))
  const rows = Array.from({ length: 200 }, () => ({
    title: dice.oneOf("Emma", "Dune", ""),
    copy: dice.oneOf(0, 1, 2, 3, 4, 5, 6, 7),
    reader: dice.oneOf("ann", "", null),
    untilMs: dice.oneOf(0, 5, undefined),
    ...dice.oneOf({}, { shelf: 0 }, { shelf: 3 }),
  }))
  const [loans, twin] = [Table.fromIterable(Loans, rows), Table.fromIterable(Twin, rows)]
  expect([...loans]).toEqual([...twin])
  for (const index of ["reader", "place", "initial", "due"] as const) {
    expect([...Table.range(loans, { index })], index).toEqual([...Table.range(twin, { index })])
  }
  expect(Table.count(loans, { index: "place" })).toSatisfy((count) => count > 0 && count < Table.size(loans))
})

it("has the types of those fields", () => {
  const loans = Table.make(Loans, { title: "Emma", copy: 1, reader: "ann" })
  expectTypeOf(loans).toEqualTypeOf<
    Table.Table<
      typeof Loan.Type,
      readonly [string, number],
      {
        readonly reader: string
        readonly place: readonly [number, string]
        readonly initial: string
        readonly due: number
      }
    >
  >()
  expect(Option.isSome(Table.get(loans, ["Emma", 1]))).toBe(true)
  // @ts-expect-error A key must not be null.
  Table.schema(Loan, { key: "reader" })
  // @ts-expect-error A date is no key.
  expect(() => Table.schema(Loan, { key: "title", indexes: { since: "since" } })).toThrow(TypeError)
  // @ts-expect-error A time is a number.
  expect(() => Table.schema(Loan, { key: "title", due: "reader" })).toThrow(TypeError)
})

class Book extends Schema.Class<Book>("Book")({ isbn: Schema.String }) {}

it("finds the fields of classes and of unions", () => {
  const Either = Schema.TaggedUnion({ A: { id: Schema.Int }, B: { id: Schema.Int } })
  expect(Table.keyOf(Table.empty(Table.schema(Book, { key: "isbn" })), new Book({ isbn: "1" }))).toBe("1")
  expect(Table.keyOf(Table.empty(Table.schema(Either, { key: ["_tag", "id"] })), { _tag: "B", id: 1 })).toEqual([
    "B",
    1,
  ])
})

it.each<readonly [Schema.Top, object, RegExp]>([
  [Loan, { key: "titel" }, /the key of a table names "titel", which is no field.*Did you mean "title"/],
  [Loan, { key: "title", unique: { own: ["copy", "number"] } }, /the index "own" names "number"/],
  [Loan, { key: "title", dueDate: "until" }, /the index "dueDate" names "until"/],
  [Loan, { key: [] }, /must be the name of a field, a list of such names, or a function/],
  [Loan, {}, /the key of a table must be/],
  [Loan, { key: "title", due: "" }, /the index "due" names "", which is no field/],
  [Loan, { key: "title", indexes: { ["__proto__"]: "copy" } }, /an index cannot be named "__proto__"/],
  [Book, { key: "id" }, /names "id", which is no field: use isbn or a function/],
  [Schema.String, { key: "length" }, /names "length", which is no field: use a function/],
])("%#: refuses a name that is no field", (row, options, why) => {
  expect(() => Table.schema(row, options as never)).toThrow(why)
})

const Visit = Schema.Struct({
  id: Schema.String,
  at: Schema.Date,
  endedAt: Schema.optionalKey(Schema.NullOr(Schema.DateTimeUtc)),
  place: Schema.Struct({ room: Schema.Int }),
  note: Schema.Option(Schema.String),
  cents: Schema.BigInt,
  extra: Schema.Json,
  either: Schema.Union([Schema.Date, Schema.Int]),
})

it.each(["at", "endedAt", "place", "note", "cents"])("refuses the field %s, which can never hold a key", (name) => {
  expect(() => Table.schema(Visit, { key: "id", indexes: { own: ["id", name] } } as never))
    .toThrow(`the index "own" names "${name}", which holds no string, number or boolean: use a function`)
})

it("refuses a due time in a field that holds no number, and takes fields that may fit", () => {
  for (const name of ["id", "at"]) {
    expect(() => Table.schema(Visit, { key: "id", dueDate: name } as never)).toThrow(`"${name}", which holds no number`)
  }
  const { indexes } = definedBy(Table.schema(Visit, { key: "id", indexes: { own: "extra" }, due: "either" } as never))
  expect(indexes.map(({ name }) => name)).toEqual(["own", "due"])
})

const Line = Schema.Struct({ id: Schema.Int, net: Schema.Int, tax: Schema.Int })
const by = (index: Table.IndexSelectors<typeof Line.Type>[string]) =>
  definedBy(Table.schema(Line, { key: "id", indexes: { index } }))

it("an index stays valid if names replace a function that picks them, and the other way round", () => {
  const same = [by(["tax", "net"]), by(({ net, tax }) => [tax, net]), by((line) => [line.tax, line.net])]
  expect(same.flatMap((one) => same.map((other) => one.agreesWith(other.header, "index")))).not.toContain(false)
  expect(by(["net", "tax"]).agreesWith(by(["tax", "net"]).header, "index")).toBe(false)
  // An earlier release reads only this entry.
  expect(same[0]?.header.built.index).toBe(same[1]?.header.built.index)
})

it("two functions that differ only in parentheses are two indexes", () => {
  const [one, other] = [by(({ id, net, tax }) => (net + tax) * id), by(({ id, net, tax }) => net + tax * id)]
  expect(one.agreesWith(other.header, "index")).toBe(false)
})

type Line = typeof Line.Type
type Field = keyof Line

const halved = (value: number) => value / 2

it.each<(field: Field) => (line: Line) => Table.Key | undefined>([
  (field) => (line) => line[field],
  (field) => ((name: Field, line: Line) => line[name]).bind(null, field),
  (field) => (line) => {
    const { [field]: value } = line
    return value
  },
  (field) => (line) => halved(line[field]),
  (field) => (line) => [line.id, String(Math.floor(line[field]))],
  (field) => (line) => (["id", field] as const).map((name) => line[name]).join(),
  (field) => ({ [field]: value }) => value,
  (field) => (line) => line.net + line.tax - line[field],
  (field) => (line) => `${line[field]}`.toLowerCase(),
  (field) => (line) => line.id > 0 ? [line[field], line.id] : undefined,
])("%#: two functions of one factory are two indexes if they read other fields", (factory) => {
  expect(by(factory("net")).agreesWith(by(factory("tax")).header, "index")).toBe(false)
  expect(by(factory("net")).agreesWith(by(factory("net")).header, "index")).toBe(true)
})

it("no other code gets a made-up value from an index function", () => {
  const seen: Array<unknown> = []
  const note = (value: number) => seen.push(value)
  const field: Field = "net"
  by((line) => note(line[field]))
  by((line) => seen.push(line[field]))
  by((line) => seen[0] = line[field])
  expect(seen).toEqual([])
})

it("an index leaves out a row that only inherits its field", () => {
  const Car = Schema.Struct({ id: Schema.Int, constructor: Schema.optionalKey(Schema.String) })
  const Cars = Table.schema(Car, { key: "id", indexes: { one: "constructor", two: ["constructor", "id"] } })
  const cars = Table.fromIterable(Cars, [{ id: 1 } as never, { id: 2, constructor: "Lotus" }])
  expect([Table.count(cars, { index: "one" }), Table.count(cars, { index: "two" })]).toEqual([1, 1])
})
