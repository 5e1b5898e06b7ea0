import { describe, expect, it } from "@effect/vitest"
import { Arbitrary, Effect, Equal, Hash, HashMap, Option, pipe, Random, Result, Schema } from "effect"
import * as Table from "../../../src/model/Table.ts"

const Seat = Schema.Struct({
  row: Schema.String,
  number: Schema.Int,
  guest: Schema.NullOr(Schema.String),
  ticket: Schema.optionalKey(Schema.Int),
})
type Seat = typeof Seat.Type

const Seats = Table.schema(Seat, {
  key: ({ number, row }) => [row, number],
  indexes: { guest: ({ guest }) => guest },
  unique: { ticket: ({ ticket }) => ticket },
  weight: ({ guest }) => guest?.length ?? 0,
})
type Seats = typeof Seats.Type

const order = <A>(a: A, b: A) => a < b ? -1 : a > b ? 1 : 0
const bySeat = (a: Pick<Seat, "row" | "number">, b: typeof a) => order(a.row, b.row) || a.number - b.number
const byGuest = (a: Seat, b: Seat) => order(a.guest, b.guest) || bySeat(a, b)

const words = ["", "a", "aa", "ab", "b", "b\uffff", "b\uffffc", "é", "😀", "__proto__"]
const word = Effect.map(Random.nextIntBetween(0, words.length - 1), (at) => words[at] ?? "")
const number = Random.nextIntBetween(-100, 100)
const sometimes = <A>(draw: Effect.Effect<A>) =>
  Effect.flatMap(Random.next, (chance) => chance < 0.3 ? draw : Effect.undefined)

const seat = Effect.gen(function* () {
  const ticket = yield* sometimes(number)
  const guest = (yield* Random.next) < 0.2 ? null : yield* word
  return { row: yield* word, number: yield* number, guest, ...ticket !== undefined && { ticket } }
})

/** A table after random changes, with versions from along the way. Each comes with a plain array of its rows. */
const history = Effect.gen(function* () {
  const versions: Array<readonly [Seats, ReadonlyArray<Seat>]> = []
  let [table, model] = [Table.empty(Seats), [] as ReadonlyArray<Seat>]
  // The table first grows to three levels of nodes, and then shrinks.
  for (let step = 0; step < 4000; step++) {
    const drawn = yield* seat
    const isRemoval = (yield* Random.next) < (step < 2500 ? 0.05 : 0.9)
    const row = isRemoval ? model[yield* Random.nextIntBetween(0, model.length)] ?? drawn : drawn
    const others = model.filter((other) => other.number !== row.number || other.row !== row.row)
    if (isRemoval) [table, model] = [Table.remove(table, [row.row, row.number]), others]
    else if (row.ticket !== undefined && others.some(({ ticket }) => ticket === row.ticket)) {
      expect(() => Table.set(table, row)).toThrow(Table.DuplicateKey)
    } else [table, model] = [Table.set(table, row), [...others, row]]
    if (step % 400 === 0) versions.push([table, model.toSorted(bySeat)])
  }
  return versions
})
const versions = Effect.runSync(Random.withSeed(history, "Table"))

/** Draws the conditions of a range, and the test that they stand for. `compare` compares a row with a bound. */
const conditions = Effect.fnUntraced(function* <B>(bound: Effect.Effect<B>, compare: (row: Seat, bound: B) => number) {
  const [gt, gte, lt, lte] = yield* Effect.replicateEffect(sometimes(bound), 4)
  const holds = (row: Seat) =>
    (gt === undefined || compare(row, gt) > 0) && (gte === undefined || compare(row, gte) >= 0) &&
    (lt === undefined || compare(row, lt) < 0) && (lte === undefined || compare(row, lte) <= 0)
  return [{ gt, gte, lt, lte, reverse: yield* Random.nextBoolean }, holds] as const
})

const expectRange = (table: Seats, query: Parameters<typeof rangeOf>[1], ascending: ReadonlyArray<Seat>) => {
  const expected = JSON.stringify(query.reverse ? ascending.toReversed() : ascending)
  expect(JSON.stringify([...rangeOf(table, query)])).toBe(expected)
  expect(Table.count(table, query)).toBe(ascending.length)
  expect(Option.getOrUndefined(Table.first(table, query))).toBe(query.reverse ? ascending.at(-1) : ascending[0])
  const paged: Array<Seat> = []
  let after: Table.Cursor | undefined
  do {
    const { next, rows } = Table.page(table, { ...query, after, limit: 37 })
    expect(Option.isSome(next) ? rows.length === 37 : rows.length > 0 || after === undefined).toBe(true)
    paged.push(...rows)
    after = Option.getOrUndefined(next)
  } while (after !== undefined)
  expect(JSON.stringify(paged)).toBe(expected)
}
const rangeOf = (table: Seats, query: Table.Query<readonly [string, number], { guest: string }>) =>
  Table.range(table, query)

describe("A table, against a plain array", () => {
  it("keeps the rows of each version, whatever happens to later ones", () => {
    expect(Math.max(...versions.map(([table]) => Table.size(table)))).toBeGreaterThan(1024)
    for (const [table, model] of versions) {
      expect([...table]).toEqual(model)
      expect(Table.size(table)).toBe(model.length)
      expect(Table.weight(table)).toBe(model.map(({ guest }) => guest ?? "").join("").length)
      expect(model.every((row) => Option.getOrNull(Table.get(table, [row.row, row.number])) === row)).toBe(true)
      for (let ticket = -100; ticket <= 100; ticket += 7) {
        expect(Option.getOrUndefined(Table.getBy(table, "ticket", ticket))).toBe(model.find((r) => r.ticket === ticket))
      }
    }
  })

  it.effect("finds any range of its keys, whole and in pages", () =>
    Effect.gen(function* () {
      const bound = Effect.flatMap(word, (row) =>
        Effect.map(sometimes(number), (number) =>
          number === undefined ? [row] as const : [row, number] as const))
      const compare = (seat: Seat, [row, number = seat.number]: readonly [string, number?]) =>
        bySeat(seat, { row, number })
      for (const [table, model] of versions) {
        for (let run = 0; run < 20; run++) {
          const [query, holds] = yield* conditions(bound, compare)
          const prefix = yield* sometimes(bound)
          const expected = model.filter((row) =>
            holds(row) && (prefix === undefined || compare(row, prefix) === 0)
          )
          expectRange(table, { ...query, prefix }, expected)
        }
      }
    }).pipe(Random.withSeed("keys")))

  it.effect("finds any range of an index, whole and in pages", () =>
    Effect.gen(function* () {
      for (const [table, model] of versions) {
        const indexed = model.filter(({ guest }) => guest !== null).sort(byGuest)
        for (let run = 0; run < 20; run++) {
          const [query, holds] = yield* conditions(word, ({ guest }, bound) => order(guest, bound))
          const [prefix, equals] = [yield* sometimes(word), yield* sometimes(word)]
          const expected = indexed.filter((row) =>
            holds(row) && row.guest?.startsWith(prefix ?? "") && (equals === undefined || row.guest === equals)
          )
          expectRange(table, { ...query, index: "guest", prefix, equals }, expected)
        }
      }
    }).pipe(Random.withSeed("index")))

  it.effect("is the same after storing, and when it is made of its rows in any order", () =>
    Effect.gen(function* () {
      const codec = Schema.fromJsonString(Schema.toCodecJson(Seats))
      for (const [table, model] of versions.filter((_, at) => at % 3 === 0)) {
        const text = Schema.encodeSync(codec)(table)
        expect(JSON.parse(text)).toEqual(model)
        for (const same of [Schema.decodeSync(codec)(text), Table.fromIterable(Seats, yield* Random.shuffle(model))]) {
          expect([Equal.equals(same, table), Hash.hash(same), Table.weight(same)])
            .toEqual([true, Hash.hash(table), Table.weight(table)])
          expect([...Table.keys(same, { index: "guest" })]).toEqual([...Table.keys(table, { index: "guest" })])
        }
      }
    }).pipe(Random.withSeed("order")))
})

const ada: Seat = { row: "A", number: 10, guest: "Ada", ticket: 1 }
const tony: Seat = { row: "A", number: 9, guest: "Tony" }
const two = Table.make(Seats, ada, tony)

describe("A table", () => {
  it("works in a pipe", () => {
    const seats = Table.empty(Seats).pipe(
      Table.setMany([ada, tony]),
      Table.set({ row: "B", number: 1, guest: null }),
      Table.modify(["A", 9], (seat) => ({ ...seat, guest: "Edsger" })),
      Table.remove(["B", 1]),
    )
    expect(pipe(seats, Table.get(["A", 10]))).toEqual(Option.some(ada))
    expect(pipe(seats, Table.getBy("guest", "Tony"))).toEqual(Option.none())
    expect(pipe(seats, Table.has(["B", 1]))).toBe(false)
    expect(pipe(seats, Table.first({ reverse: true }))).toEqual(Option.some(ada))
    expect(Option.getOrThrow(Table.first(seats)).guest).toBe("Edsger")
    expect([...Table.keys(seats)]).toEqual([["A", 9], ["A", 10]])
    expect([...pipe(seats, Table.range({ index: "guest", lt: "B" }))]).toEqual([ada])
    expect(pipe(seats, Table.removeMany(Table.keys(seats, { prefix: ["A"] })), Table.isEmpty)).toBe(true)
  })

  it("stays the same object if nothing changes", () => {
    const same = [Table.set(two, ada), Table.remove(two, ["Z", 1]), Table.modify(two, ["Z", 1], () => ada)]
    expect(same.filter((table) => table !== two)).toEqual([])
  })

  it("differs from one with another row, and shows its first rows", () => {
    expect(Equal.equals(two, Table.set(two, { ...tony, guest: null }))).toBe(false)
    const Numbers = Table.schema(Schema.Int, { key: (number) => number })
    expect(String(Table.make(Numbers, 10, 9, 2, -1, 2))).toBe("Table([-1, 2, 9, … 1 more])")
    expect(JSON.stringify(Table.make(Numbers, 1))).toBe(`{"_id":"Table","rows":[1]}`)
  })

  it("continues a page after a row that is gone, with a cursor that went through JSON", () => {
    const { next } = Table.page(two, { index: "guest", limit: 1 })
    const after = Schema.decodeSync(Schema.fromJsonString(Table.Cursor))(JSON.stringify(Option.getOrThrow(next)))
    expect(Table.page(Table.remove(two, ["A", 10]), { index: "guest", limit: 1, after }))
      .toEqual({ rows: [tony], next: Option.none() })
  })

  it("inserts only a row whose keys are all free", () => {
    const refusal = (row: Seat) => Option.getOrUndefined(Result.getFailure(Table.insert(two, row)))?.message
    expect(refusal(tony)).toBe(`another row has the key ["A",9]: use another key, or remove that row first`)
    expect(refusal({ ...ada, row: "B" })).toMatch(/^another row has the key 1 in the unique index "ticket"/)
    expect(Table.size(Result.getOrThrow(Table.insert(two, { ...tony, row: "B" })))).toBe(3)
  })

  const loose = two as Table.Table<unknown, Table.Key, Table.Indexes>
  const withOptions = (options: object) =>
    Table.make(Table.schema(Schema.Int, { key: (number) => number, ...options }), 1)
  it.each<[RegExp, () => unknown]>([
    [/^the key of a row is \["A",NaN\]; use a string, a finite/, () => Table.set(two, { ...tony, number: NaN })],
    [/^the key of a row in the index "ticket" is Infinity/, () => Table.set(two, { ...tony, ticket: Infinity })],
    [/^the key is undefined/, () => Table.get(two, undefined as never)],
    [/^"gt" of a range is \[\]/, () => Table.range(loose, { gt: [] as never })],
    [/^the table has no index "age"; it has "guest", "ticket"/, () => Table.range(loose, { index: "age" })],
    [/^the limit of a page is 0/, () => Table.page(two, { limit: 0 })],
    [/^modify cannot change the key \["A",9\] to \["A",10\]/, () => Table.modify(two, ["A", 9], () => ada)],
    [/unique index "ticket"/, () => Table.make(Seats, ada, { ...tony, ticket: 1 })],
    [/^this is a Schema, not a table/, () => Table.size(Seats as never)],
    [/^this is not the Schema of a table/, () => Table.empty(Seat as never)],
    [/^a row is due at "soon"/, () => withOptions({ due: () => "soon" })],
    [/^the weight of a row is 0.5/, () => withOptions({ weight: () => 0.5 })],
    [/^the index "due" belongs to the option/, () => withOptions({ indexes: { due: () => 1 } })],
    [/^an index has no name/, () => withOptions({ unique: () => 1 })],
    [
      /^the function of modify returned nothing/,
      () => Table.modify(Table.make(Seats, ada), ["A", 10], () => undefined as never),
    ],
    [/^"after" of a range is \["A"\]/, () => Table.first(Table.empty(Seats), { after: ["A"] as never })],
    [/^"after" of a range is none/, () => Table.first(Table.empty(Seats), { after: Option.none() as never })],
    [/^"a" is both in/, () => withOptions({ indexes: { a: () => 1 }, unique: { a: () => 1 } })],
  ])("refuses misuse: %s", (message, misuse) => expect(misuse).toThrow(message))
})

describe("The Schema of a table", () => {
  it("refuses rows that the table would lose, and a table of another Schema", () => {
    expect(() => Schema.decodeSync(Seats)([ada, tony, ada])).toThrow(`another row has the key ["A",10]`)
    expect(() => Schema.decodeSync(Seats)([ada, { ...tony, ticket: 1 }])).toThrow(`unique index "ticket"`)
    const other = Table.empty(Table.schema(Seat, { key: ({ row }) => row }))
    expect(() => Schema.encodeUnknownSync(Seats)(other)).toThrow("a table that was made with this Schema")
  })

  it.effect("can draw tables for tests", () =>
    Effect.gen(function* () {
      const drawn = yield* Arbitrary.sampleEffect(Arbitrary.schema(Seats), { count: 10, seed: 1 })
      expect(drawn.every(Schema.is(Seats))).toBe(true)
      expect(drawn.some((table) => Table.size(table) > 0)).toBe(true)
    }))

  it("decodes a record or a HashMap after a migration, and encodes rows", () => {
    const Counts = Table.schema(Schema.Struct({ name: Schema.String, count: Schema.BigInt }), {
      key: ({ name }) => name,
    })
    const rowOf = ([name, count]: readonly [string, bigint]) => ({ name, count })
    const forms = [
      [Table.migrate(Counts, Schema.Record(Schema.String, Schema.BigInt), (old) => Object.entries(old).map(rowOf)), {
        b: "2",
        a: "1",
      }],
      [
        Table.migrate(Counts, Schema.HashMap(Schema.String, Schema.BigInt), (old) => HashMap.toEntries(old).map(rowOf)),
        [["b", "2"], ["a", "1"]],
      ],
    ] as const
    for (const [schema, old] of forms) {
      const codec: Schema.Codec<typeof Counts.Type, Schema.Json> = Schema.toCodecJson(schema)
      const table = Schema.decodeSync(codec)(old)
      const rows = Schema.encodeSync(codec)(table)
      expect(rows).toEqual([{ name: "a", count: "1" }, { name: "b", count: "2" }])
      expect([Schema.is(Counts)(table), Equal.equals(Schema.decodeSync(codec)(rows), table)]).toEqual([true, true])
    }
  })
})

/** The type checker judges these lines. */
export const types = (seats: Seats): ReadonlyArray<unknown> => [
  seats satisfies Table.Table<Seat, readonly [string, number], { guest: string; ticket: number }>,
  // @ts-expect-error: a part of the key is missing
  Table.get(seats, ["A"]),
  // @ts-expect-error: the parts are in the wrong order
  Table.range(seats, { gte: [1, "A"] }),
  // @ts-expect-error: there is no such index
  Table.getBy(seats, "name", "Ada"),
  // @ts-expect-error: tickets are numbers
  Table.range(seats, { index: "ticket", gte: "1" }),
  // @ts-expect-error: numbers have no prefix
  Table.range(seats, { index: "ticket", prefix: 1 }),
  // @ts-expect-error: no row can be due
  Table.first(seats, { index: "due" }),
  // @ts-expect-error: the row lacks a field
  Table.set(seats, { row: "A", number: 1 }),
  // @ts-expect-error: the same in a pipe
  seats.pipe(Table.set({ row: "A", number: 1 })),
  // @ts-expect-error: the same for a key
  seats.pipe(Table.remove("A")),
  // @ts-expect-error: an object is no key
  Table.schema(Seat, { key: ({ row }) => row, indexes: { all: (seat) => seat } }),
]

it("a tuple that its caller changes between two look-ups finds the right row each time", () => {
  const seats = Table.set(Table.empty(Seats), { row: "a", number: 1, guest: null })
  const key: [string, number] = ["a", 1]
  expect(Table.has(seats, key)).toBe(true)
  key[1] = 2
  expect(Table.has(seats, key)).toBe(false)
})
