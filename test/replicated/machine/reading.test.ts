/** Draws Schemas and rows, and counts the work of reading a row: the errors that are made, and the visits to its values. */
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Chunk, Effect, HashMap, Option, Result, Schema, SchemaGetter } from "effect"
import { Table } from "@synod/synod"
import { NotStorable } from "../../../src/model/storable/freeze.ts"
import * as Storable from "../../../src/model/storable/Storable.ts"
import { noKeys, Row, type Stored } from "../../../src/model/table/Rows.ts"
import { Codecs } from "../../../src/replicated/machine/codec/Codecs.ts"
import { isFields, isList } from "../../../src/replicated/machine/stored/Stored.ts"
import { dice } from "../Deployed.ts"

type Dice = ReturnType<typeof dice>

/** A Schema, its source text, and a way to draw its values. */
interface Kind {
  readonly text: string
  readonly schema: Schema.Codec<unknown, unknown>
  readonly value: () => unknown
}

const work = { errors: 0, visits: 0, values: 0 }

const Checked = Schema.String.check(Schema.makeFilter(() => ++work.visits > 0))
const Converted = Schema.String.pipe(Schema.decodeTo(Schema.String, {
  decode: SchemaGetter.transform((text) => (work.visits++, text)),
  encode: SchemaGetter.passthrough(),
}))

const leafOf = (draw: Dice): Kind => {
  const of = (text: string, schema: Kind["schema"], ...values: Array<unknown>): Kind => ({
    text,
    schema,
    value: () => (work.values++, values[draw(values.length)]),
  })
  const all = [
    of("Checked", Checked, "", "text"),
    of("Converted", Converted, "other text"),
    of("Int", Schema.Int, 0, 7),
    of("Number", Schema.Number, 1.5, NaN, -Infinity),
    of("Boolean", Schema.Boolean, true),
    of("BigInt", Schema.BigInt, 12n),
    of("Literals", Schema.Literals(["a", "b", 3]), "a", "b", 3),
    of("Enum", Schema.Enum({ x: "x", y: 9 }), "x", 9),
    of("Date", Schema.Date, new Date(5)),
    of("FiniteFromString", Schema.FiniteFromString, 2.5),
    of("Uint8Array", Schema.Uint8Array, Uint8Array.of(1, 2)),
    of("Json", Schema.Json, { any: [1] }),
  ]
  return all[draw(all.length)]!
}

/** The ways in which a struct may have a field, each with what stands for none. */
const fieldOf = (draw: Dice, { schema, text, value }: Kind) => {
  const some = () => [Option.some(value())]
  const all: Array<readonly [string, Kind["schema"], ...Array<() => Array<unknown>>]> = [
    [text, schema, () => [value()]],
    [`optional(${text})`, Schema.optional(schema), () => [value()], () => [], () => [undefined]],
    [`optionalKey(${text})`, Schema.optionalKey(schema), () => [value()], () => []],
    [`OptionFromOptionalKey(${text})`, Schema.OptionFromOptionalKey(schema), some, () => [Option.none()]],
    [`withDefault(${text})`, schema.pipe(Schema.withDecodingDefaultTypeKey(Effect.sync(value))), () => [value()]],
  ]
  const [name, field, ...values] = all[draw(all.length)]!
  return { text: name, schema: field, values: () => values[draw(values.length)]!() }
}

const structOf = (draw: Dice, depth: number, tag?: string): Kind => {
  const fields = Array.from({ length: 1 + draw(3) }, (_, at) => [`f${at}`, fieldOf(draw, kindOf(draw, depth))] as const)
  const tags: Record<string, Kind["schema"]> = tag === undefined ? {} : { _tag: Schema.Literal(tag) }
  const schema = Schema.Struct({ ...tags, ...Object.fromEntries(fields.map(([name, { schema }]) => [name, schema])) })
  const text = `{ ${[...tag === undefined ? [] : [tag], ...fields.map(([, { text }]) => text)].join(", ")} }`
  const value = () => ({
    ...tag !== undefined && { _tag: tag },
    ...Object.fromEntries(fields.flatMap(([name, { values }]) => values().map((one) => [name, one]))),
  })
  if (draw(3) > 0) return { text, schema, value }
  class Drawn extends Schema.Class<Drawn>(`Drawn${draw(1e9)}`)(schema.fields) {}
  return { text: `class ${text}`, schema: Drawn, value: () => new Drawn(value()) }
}

const kindOf = (draw: Dice, depth: number): Kind => {
  if (depth === 0 || draw(4) === 0) return leafOf(draw)
  const inner = () => kindOf(draw, depth - 1)
  const union = (members: Array<Kind>): Kind => ({
    text: `(${members.map(({ text }) => text).join(" | ")})`,
    schema: Schema.Union(members.map(({ schema }) => schema)),
    value: () => members[draw(members.length)]!.value(),
  })
  const around =
    (name: string, wrap: (schema: Kind["schema"]) => Kind["schema"], ...makes: Array<(a: Kind["value"]) => unknown>) =>
    () => {
      const { schema, text, value } = inner()
      return { text: `${name}(${text})`, schema: wrap(schema), value: () => makes[draw(makes.length)]!(value) }
    }
  const all = [
    () => structOf(draw, depth - 1),
    () => union([inner(), inner(), inner()]),
    () => union([structOf(draw, depth - 1), structOf(draw, depth - 1)]),
    () => union(["A", "B", "C"].map((tag) => structOf(draw, depth - 1, tag))),
    around("NullOr", Schema.NullOr, (a) => a(), () => null),
    around("UndefinedOr", Schema.UndefinedOr, (a) => a(), () => undefined),
    around("Option", Schema.Option, (a) => Option.some(a()), Option.none),
    around("OptionFromNullOr", Schema.OptionFromNullOr, (a) => Option.some(a()), Option.none),
    around("Array", Schema.Array, (a) => [a(), a()], () => []),
    around("Tuple", (one) => Schema.Tuple([Schema.Int, one]), (a) => [1, a()]),
    around("Record", (one) => Schema.Record(Schema.String, one), (a) => ({ k: a() })),
    around("Chunk", Schema.Chunk, (a) => Chunk.of(a())),
    around("ReadonlyMap", (one) => Schema.ReadonlyMap(Schema.Int, one), (a) => new Map([[1, a()]])),
    around("HashMap", (one) => Schema.HashMap(Schema.Int, one), (a) => HashMap.make([1, a()])),
    around("suspend", (one) => Schema.suspend(() => one), (a) => a()),
  ]
  return all[draw(all.length)]!()
}

/** Counts the instances of a class of errors, until the result is disposed of. */
const counting = (type: object): Disposable => {
  const parent = Object.getPrototypeOf(type)
  const construct: ProxyHandler<typeof Error>["construct"] = (...all) => (work.errors++, Reflect.construct(...all))
  Object.setPrototypeOf(type, new Proxy(parent, { construct }))
  return { [Symbol.dispose]: () => Object.setPrototypeOf(type, parent) }
}

/** As after a rollback, each tagged struct and the row itself have a field that the Schema lacks. */
const widened = (stored: Stored): Stored =>
  isList(stored) ? stored.map(widened) : !isFields(stored) ? stored : {
    ...Object.fromEntries(Object.entries(stored).map(([name, part]) => [name, widened(part)])),
    ...("id" in stored || ["A", "B", "C"].includes(stored._tag as string)) && { later: 1 },
  }

const context = { migrate: () => expect.fail(), onIncomplete: () => {} }
const seeds = Number(process.env.SEEDS ?? 120)

it("no value makes an error when its row is read, or is visited more than a few times", () => {
  using _ours = counting(NotStorable)
  using _effects = counting(Schema.SchemaError)
  const found: Array<string> = []
  let count = 0
  for (let seed = 0; seed < seeds; seed++) {
    const draw = dice(seed)
    const field = fieldOf(draw, kindOf(draw, seed % 4))
    // A union has to try a member that may have a HashMap within a transformation.
    if (/\|/.test(field.text) && /OptionFrom.*HashMap/.test(field.text)) continue
    const schema = Schema.Struct({ id: Schema.Int, field: field.schema })
    const [{ codec }] = new Codecs(Table.schema(schema, { key: ({ id }) => id })).tables as [Codecs["tables"][0]]
    const [writer, validate] = [new Codecs(schema, "row").root, Storable.make(schema, { bareRecords: true })]
    for (let round = 0; round < 6; round++) {
      work.values = 1
      const value = { id: 1, ...Object.fromEntries(field.values().map((one) => ["field", one])) }
      // Some members of a union hide the values of later ones. A handler cannot store those.
      const stored = Result.try(() => writer.store(validate(value as never), undefined, context))
      if (Result.isFailure(stored)) continue
      const row = new Row(round % 3 === 2 ? widened(stored.success) : stored.success, noKeys, 1, 0)
      const read = () => codec.decode(1, row, codec.definition.header, context)
      // A codec learns from its first errors.
      const [first] = [read(), read()]
      work.errors = work.visits = 0
      const again = read()
      const { errors, values, visits } = work
      if (errors > 0 || visits > 10 * values) {
        found.push(`seed ${seed}: ${errors} errors, ${visits} visits: ${field.text}`)
      }
      expect(again, `seed ${seed}`).toEqual(first)
      expect(again._tag, `seed ${seed}`).toBe("Success")
      count++
    }
  }
  expect([...new Set(found)].sort((a, b) => a.length - b.length).slice(0, 25)).toEqual([])
  expect(count).toBeGreaterThan(4 * seeds)
})
