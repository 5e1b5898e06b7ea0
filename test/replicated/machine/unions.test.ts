/** Two members of a union may have the same JSON. Whatever a handler stores in one comes back as it was, or is refused. */
import { expect, it } from "vitest"
import { Equal, Formatter, HashSet, Option, Result, Schema } from "effect"
import * as Storable from "../../../src/model/storable/Storable.ts"
import { Codecs } from "../../../src/replicated/machine/codec/Codecs.ts"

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
  const validate = Storable.make(Schema.Union([Schema.String, Schema.Date]), { isForCommands: true })
  expect(validate(new Date(5))).toEqual(new Date(5))
})
