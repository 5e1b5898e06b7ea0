/** The import of an export gives the same rows, for random Schemas with awkward values. */
import { parse } from "csv-parse/sync"
import { Array as Arr, BigDecimal, DateTime, Duration, Effect, HashMap, Option, Random, Schema } from "effect"
import { expect, it } from "vitest"
import { pick } from "../../../src/testing/campaign/chance.ts"
import { between } from "../../support/chance.ts"
import { blocks, range, replay } from "../../support/seeds.ts"
import { csvOf, read } from "./fixture.ts"

/** A Schema, and a way to draw its values. */
type Drawn = readonly [schema: Schema.Codec<unknown, unknown>, value: Effect.Effect<unknown>]

const some = <A>(one: Effect.Effect<A>, min: number, max: number) =>
  Effect.flatMap(between(min, max), (count) => Effect.replicateEffect(one, count))

const pieces = [
  ...`'"=+-@,;|\t\r\n \0\\\uFEFF\u00A0é😀a`,
  ...`007 42 -5 1.234 1,234 1e3 null NULL \\N \\n value true yes NaN [1] {} "\\ud800" \ud800 '= 03/04/2026 (row) sep= \r\n`
    .split(
      " ",
    ),
]
const text = Effect.map(some(pick(pieces), 0, 3), (parts) => parts.join(""))
const name = Effect.flatMap(
  between(0, 9),
  (n) => n === 0 ? text : pick(["a", "A", "b", "c d", "value", "=e", "1", "toString"]),
)
const finite = pick([0, 1, 42, -5, 1.234, -123.456, 0.1 + 0.2, 1e21, 5e-324, 2 ** 53, 2 ** 66, -Number.MAX_VALUE])
const number = Effect.flatten(pick([finite, pick([NaN, Infinity, -Infinity])]))
const ms = pick([0, -1, 1775174400123, 8.64e15, -1e14])

const leaves: ReadonlyArray<Drawn> = [
  ...Arr.replicate<Drawn>([Schema.String, text], 4),
  [Schema.Number, number],
  [Schema.NumberFromString, number],
  [Schema.Int, between(-2, 2)],
  [Schema.Boolean, Random.nextBoolean],
  [Schema.Null, Effect.succeed(null)],
  [Schema.Undefined, Effect.void],
  [Schema.BigInt, pick([0n, -5n, 42n, 2n ** 70n + 1n])],
  [Schema.BigDecimal, pick(["1.234", "-0.5", "1e40", "7"].map(BigDecimal.fromStringUnsafe))],
  [Schema.Date, Effect.map(ms, (ms) => new Date(ms))],
  [Schema.DateTimeUtc, Effect.map(ms, DateTime.makeUnsafe)],
  [Schema.Duration, pick([Duration.infinity, Duration.millis(5), Duration.nanos(7n)])],
  [Schema.Uint8Array, pick([[], [251, 1], [215, 109, 248]].map((bytes) => Uint8Array.from(bytes)))],
  [Schema.Literals(["", "True", "1", "null", "=", " ", 1]), pick(["", "True", "1", "null", "=", " ", 1])],
  [Schema.Json, Effect.flatten(pick<Effect.Effect<unknown>>([text, finite, pick([null, true, [1], {}, { a: "" }])]))],
]

const struct = Effect.fnUntraced(function* (inner: Effect.Effect<Drawn>): Effect.fn.Return<Drawn> {
  const named = yield* some(Effect.all([name, Effect.all([inner, Random.nextBoolean])]), 1, 4)
  const tag = yield* pick(["", "", "A", "B"])
  if (tag !== "") named.push(["_tag", [[Schema.Literal(tag), Effect.succeed(tag)], false]])
  const fields = [...new Map(named)].map(([name, [[schema, value], isOptional]]) => ({
    schema: [name, isOptional ? Schema.optionalKey(schema) : schema] as const,
    value: some(Effect.map(value, (value) => [name, value] as const), isOptional ? 0 : 1, 1),
  }))
  return [
    Schema.Struct(Object.fromEntries(fields.map(({ schema }) => schema))),
    Effect.map(Effect.forEach(fields, ({ value }) => value), (all) => Object.fromEntries(all.flat())),
  ]
})

const union = (inner: Effect.Effect<Drawn>): Effect.Effect<Drawn> =>
  Effect.map(
    some(inner, 2, 3),
    (all) => [Schema.Union(all.map(([one]) => one)), Effect.flatMap(pick(all), ([, value]) => value)],
  )

const around = ([schema, value]: Drawn): Effect.Effect<Drawn> =>
  pick<Drawn>([
    [Schema.Array(schema), some(value, 0, 2)],
    [Schema.Tuple([Schema.String, schema]), Effect.all([text, value])],
    [Schema.Option(schema), Effect.map(some(value, 0, 1), Option.fromIterable)],
    [Schema.Record(Schema.String, schema), Effect.map(some(Effect.all([name, value]), 1, 2), Object.fromEntries)],
    [Schema.HashMap(Schema.String, schema), Effect.map(some(Effect.all([text, value]), 0, 2), HashMap.fromIterable)],
    [Schema.suspend(() => schema).annotate({ identifier: "a/b c" }), value],
  ])

const any = (depth: number): Effect.Effect<Drawn> => {
  if (depth === 0) return pick(leaves)
  const inner = any(depth - 1)
  return Effect.flatten(
    pick([pick(leaves), union(pick(leaves)), union(inner), struct(inner), Effect.flatMap(inner, around)]),
  )
}

const table = Effect.gen(function* () {
  const [schema, value] = yield* Effect.flatten(pick([any(2), struct(any(1)), union(struct(any(1)))]))
  const encode = Schema.encodeUnknownOption(Schema.toCodecJson(schema))
  const rows = Arr.getSomes((yield* some(value, 0, 6)).map((row) => encode(row)))
  return { schema, rows, size: yield* between(1, 200) }
})

it.each(blocks(2, 250).map((seeds) => [range(seeds), seeds] as const))("seeds %s", (_, seeds) => {
  for (const seed of seeds) {
    const { rows, schema, size } = Effect.runSync(Random.withSeed(table, seed))
    const csv = csvOf(rows)
    const again = `${replay("test/cli/files/roundTrip.system.test.ts", seed)}\n${csv}`
    expect(read(schema, csv, {}, size), again).toEqual(rows)
    expect(parse(csv).flat().filter((cell) => /^\s*[-+=@]/.test(cell) && !/^-[\d.e+-]+$/.test(cell)), again).toEqual([])
    expect(read(schema, rows.map((row) => `${JSON.stringify(row)}\n`).join(""), {}, size), again).toEqual(rows)
    expect(read(schema, JSON.stringify(rows, null, seed % 2), { file: "a.json" }, size), again).toEqual(rows)
  }
})

it("writes ordinary values as any program would", () => {
  expect(csvOf([{ id: "007", sum: -1.5, note: "=1+1" }, { id: "'tis", sum: null, tags: ["a"] }]))
    .toBe(`id,sum,note,tags\n007,-1.5,'=1+1,\n'tis,null,,"[""a""]"\n`)
})
