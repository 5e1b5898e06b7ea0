/** Two members of a union may have the same JSON. Whatever a handler stores in one comes back as it was, or is refused. */
import { expect, it } from "vitest"
import { Equal, Exit, Formatter, HashSet, Option, Result, Schema } from "effect"
import * as Storable from "../../../src/model/storable/Storable.ts"
import { Codecs } from "../../../src/replicated/machine/codec/Codecs.ts"
import { StateReader, StateWriter } from "../../../src/replicated/machine/commands/stateCodec.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { finish } from "../../../src/replicated/machine/snapshot/Work.ts"
import { Table } from "../../../src/mod.ts"
import { Deployed } from "../Deployed.ts"

type Any = Schema.Codec<unknown, unknown>

const members: Record<string, readonly [Any, ...Array<unknown>]> = {
  String: [Schema.String, "x", "12", "NaN", "1970-01-01T00:00:00.005Z", "AQI="],
  Literal: [Schema.Literal("12"), "12"],
  Number: [Schema.Number, 12, NaN, Infinity],
  BigInt: [Schema.BigInt, 12n],
  Date: [Schema.Date, new Date(5)],
  Null: [Schema.Null, null],
  NullOrString: [Schema.NullOr(Schema.String), null, "12"],
  FiniteFromString: [Schema.FiniteFromString, 12],
  Bytes: [Schema.Uint8Array, Uint8Array.of(1, 2)],
  Strings: [Schema.Array(Schema.String), ["12"], []],
  BigInts: [Schema.Array(Schema.BigInt), [12n]],
  Set: [Schema.ReadonlySet(Schema.String), new Set(["12"])],
  HashSet: [Schema.HashSet(Schema.String), HashSet.make("12")],
  WithString: [Schema.Struct({ a: Schema.String }), { a: "12" }],
  WithBigInt: [Schema.Struct({ a: Schema.BigInt }), { a: 12n }],
  Option: [Schema.Option(Schema.String), Option.none(), Option.some("12")],
  Json: [Schema.Json, "12", null],
}

const context = { migrate: () => expect.fail(), onIncomplete: () => {} }

/** What another node reads from a field, or why the call that sets it dies. */
const readBack = (field: Schema.Top, value: unknown) => {
  const schema = Schema.Struct({ field }) as unknown as Any
  const validate = Storable.make(schema, { bareRecords: true })
  return Result.map(
    Result.try(() => new Codecs(schema).root.store(validate({ field: value }), undefined, context)),
    (stored) => Object(validate(new Codecs(schema).root.load(stored, undefined, context))).field,
  )
}

it("no value of a union of two members comes back as another", () => {
  const changed = Object.entries(members).flatMap(([name, [first, ...values]]) =>
    Object.entries(members).flatMap(([other, [second, ...more]]) =>
      [...values, ...more].flatMap((value) => {
        const read = readBack(Schema.Union([first, second]), value)
        const isKept = Result.isFailure(read) || Equal.equals(read.success, value)
        return isKept ? [] : [`${name} | ${other}: ${Formatter.format(value)}`]
      })
    )
  )
  expect(changed).toEqual([])
})

it.each<[Schema.Top, unknown]>([
  [Schema.Union([Schema.String, Schema.BigInt]), 12n],
  [Schema.Union([Schema.Number, Schema.String]), "NaN"],
  [Schema.Union([Schema.Date, Schema.String]), new Date(5)],
  [Schema.NullOr(Schema.Number), NaN],
  [Schema.optional(Schema.NullOr(Schema.String)), undefined],
  [Schema.optional(Schema.NullOr(Schema.String)), null],
])("a value that can be told from those of other members is stored: %#", (field, value) => {
  expect(readBack(field, value)).toEqual(Result.succeed(value))
})

it("the refusal says what the value would become", () => {
  expect(() => Result.getOrThrow(readBack(Schema.Union([Schema.String, Schema.Date]), new Date(5))))
    .toThrow('but its Schema would store "1970-01-01T00:00:00.005Z"; change the Schema')
})

it("a log of commands takes such a value as before, since old entries keep their outcome", () => {
  const validate = Storable.make(Schema.Union([Schema.String, Schema.Date]), { namesTypes: true })
  expect(validate(new Date(5))).toEqual(new Date(5))
})

/** The JSON of a state in a snapshot of commands, and what a node reads from it. */
const throughSnapshot = (schema: Any, state: unknown) => {
  const json = JSON.parse(JSON.stringify(new StateWriter(schema).encode(state)))
  const reader = new StateReader(schema, Schema.decodeUnknownExit(Schema.toCodecJson(schema)))
  return { json, read: finish(reader.decode(json)) }
}

it("a snapshot of commands keeps every value that they accept, and changes no JSON that was right", () => {
  for (const [first, ...values] of Object.values(members)) {
    for (const [second, ...more] of Object.values(members)) {
      const schema = Schema.Struct({ field: Schema.Union([first, second]) })
      const [validate, plain] = [Storable.make(schema, { namesTypes: true }), Schema.toCodecJson(schema)]
      for (const state of [...values, ...more].map((field) => ({ field }))) {
        if (Result.isFailure(Result.try(() => validate(state)))) continue
        const [{ json, read }, before] = [throughSnapshot(schema, state), Schema.encodeSync(plain)(state)]
        expect(Equal.equals(read, Exit.succeed(state)), Formatter.format([state, json])).toBe(true)
        if (Equal.equals(Schema.decodeSync(plain)(before), state)) expect(json).toEqual(before)
      }
    }
  }
})

it("a snapshot of commands keeps such a value in an optional field of a row", () => {
  const Row = Schema.Struct({ id: Schema.Int, at: Schema.optional(Schema.Union([Schema.String, Schema.Date])) })
  const Rows = Table.schema(Row, { key: ({ id }) => id })
  const rows = [{ id: 1, at: new Date(5) }, { id: 2, at: "soon" }, { id: 3 }]
  const { read } = throughSnapshot(Rows, Table.fromIterable(Rows, rows))
  expect(Exit.map(read, (table) => [...table as Iterable<unknown>])).toEqual(Exit.succeed(rows))
})

const Dated = Schema.Struct({ id: Schema.Int, at: Schema.Union([Schema.String, Schema.Date]) })

const ofCommands = <S>(schema: Schema.Codec<S, unknown>, initial: S, state: S, rules = 2) => {
  const service = new Deployed(schema, initial)
  service.bench.rules = rules
  return service.do(() => state)
}

const formatOf = ({ bench }: Pick<Deployed<unknown>, "bench">, partLength?: number) =>
  JSON.parse(Image.encode(bench.contents, partLength)[0]!).version

it.each([[new Date(5), 8], ["soon", 3], ['{"~as":"Date","value":1}', 3]])(
  "a snapshot has a format that older versions refuse only if it names a type: %j",
  (at, format) => {
    const service = ofCommands(Dated, { id: 0, at: "" }, { id: 0, at })
    expect([formatOf(service), formatOf(service, 3)]).toEqual([format, format])
    expect(service.deploy(Dated, { id: 0, at: "" }).look((state) => state.at)).toEqual(at)
  },
)

it("a snapshot has that format for the last row of a large table", () => {
  const Rows = Table.schema(Dated, { key: ({ id }) => id })
  const rows = Array.from({ length: 1500 }, (_, id) => ({ id, at: id === 1499 ? new Date(5) : "soon" }))
  expect(formatOf(ofCommands(Rows, Table.empty(Rows), Table.fromIterable(Rows, rows)))).toBe(8)
})

it.each([0, 2])("a value from rules %i outlasts two snapshots without a batch between them", (rules) => {
  const initial = { id: 0, at: "" }
  const service = ofCommands(Dated, initial, { id: 0, at: new Date(5) }, rules)
  expect(service.deploy(Dated, initial).deploy(Dated, initial).look((state) => state.at)).toEqual(new Date(5))
})
