import { describe, expect, it } from "@effect/vitest"
import { Effect, Exit, Random, Result, Schema } from "effect"
import { Copier } from "../../src/runtime/plain.ts"
import * as SchemaCodec from "../../src/runtime/SchemaCodec.ts"

type Codec = Schema.Codec<unknown, unknown>

/** A Schema, and a source of values that come close to matching it. */
interface Case {
  readonly schema: Codec
  readonly value: () => unknown
}

const odd = [null, undefined, "NaN", "7", "a", NaN, -Infinity, -0, -1, 0.5, 7, true, [], {}, { _tag: "A" }]

const casesOf = (seed: number) => {
  const random = Effect.runSync(Random.withSeed(Random.Random, seed))
  const below = (bound: number) => Math.floor(random.nextDoubleUnsafe() * bound)
  const oneOf = <A>(all: ReadonlyArray<A>) => all[below(all.length)] as A
  const some = <A>(most: number, make: () => A) => Array.from({ length: 1 + below(most) }, make)
  const made = (schema: Schema.Top, value: () => unknown): Case => ({
    schema: schema as Codec,
    value: () => below(12) === 0 ? oneOf(odd) : value(),
  })
  const leaf = (schema: Schema.Top, ...values: ReadonlyArray<unknown>) => made(schema, () => oneOf(values))
  const leaves = [
    leaf(Schema.String, "a", "NaN", "7"),
    leaf(Schema.Number, 7, -0, NaN, "NaN"),
    leaf(Schema.Number.check(Schema.isLessThan(5)), 1, 7, -Infinity, "-Infinity"),
    leaf(Schema.Natural, 7, -1, 2 ** 53),
    leaf(Schema.Int, 7, -1, 0.5),
    leaf(Schema.Int.check(Schema.isGreaterThanOrEqualTo(1)), 0, 1),
    leaf(Schema.Boolean, true),
    leaf(Schema.Null, null),
    leaf(Schema.Undefined, undefined, null),
    leaf(Schema.Any, "a", null),
    leaf(Schema.Literal("a"), "a"),
    leaf(Schema.FiniteFromString, 7, "7"),
    leaf(Schema.BigInt, 7n, "7"),
  ]
  const struct = (depth: number, tag?: string): Case => {
    const fields = some(2, () => ({ name: oneOf(["x", "y"]), form: below(5), ...any(depth - 1) }))
    const forms = (schema: Codec) => [Schema.optional(schema), Schema.optionalKey(schema)]
    const properties = fields.map(({ form, name, schema }) => [name, forms(schema)[form] ?? schema])
    const present = () => fields.filter(() => below(6) > 0).map(({ name, value }) => [name, value()])
    return made(
      Schema.Struct({ ...tag && { _tag: Schema.Literal(tag) }, ...Object.fromEntries(properties) }),
      () => ({ ...below(8) === 0 && { extra: 1 }, ...Object.fromEntries(present()), ...tag && { _tag: tag } }),
    )
  }
  const union = (members: ReadonlyArray<Case>) =>
    made(
      Schema.Union(members.map(({ schema }) => schema), { mode: below(8) === 0 ? "oneOf" : "anyOf" }),
      () => oneOf(members).value(),
    )
  const any = (depth: number): Case => {
    if (depth <= 0) return oneOf(leaves)
    const { schema, value } = any(depth - 1)
    return oneOf<() => Case>([
      () => ({ schema, value }),
      () => made(Schema.Array(schema), () => some(2, value)),
      () => made(Schema.Tuple([schema, Schema.optionalKey(schema)]), () => some(2, value)),
      () => made(Schema.Record(Schema.String, schema), () => ({ x: value() })),
      () => made(Schema.NullOr(schema), value),
      () => struct(depth),
      () => struct(depth, "A"),
      () => union(some(3, () => any(depth - 1))),
      () => union(some(3, () => struct(depth, oneOf(["A", "B", "C", undefined])))),
    ])()
  }
  return () => any(1 + below(3))
}

/** The order of properties counts, since answers are measured and stored as text. */
const outcome = (run: () => unknown) =>
  Result.match(Result.try(run), {
    onSuccess: (value) => ({ value, names: JSON.stringify(value, (_, part) => typeof part === "bigint" ? 0 : part) }),
    onFailure: (error) => ({ problem: String(error) }),
  })

const orThrow = <A>(exit: Exit.Exit<A, unknown>) => Effect.runSync(exit)

describe("Edge: the short way for plain values", () => {
  it.each([1, 2, 3])("gives what Effect's own codec gives, for random Schemas and values (seed %i)", (seed) => {
    const next = casesOf(seed)
    let copied = 0
    for (let round = 0; round < 150; round++) {
      const { schema, value } = next()
      const options = round % 4 === 0 ? { onExcessProperty: "error" } as const : { disableChecks: round % 4 === 1 }
      const [edge, plain, json] = [
        SchemaCodec.make(schema, options),
        new Copier(schema.ast, options),
        Schema.toCodecJson(schema),
      ]
      const [encode, decode] = [Schema.encodeSync(json, options), Schema.decodeUnknownExit(json, options)]
      for (const input of Array.from({ length: 8 }, value)) {
        if (plain.copy(input) !== undefined) copied++
        expect(outcome(() => edge.encode(input))).toStrictEqual(outcome(() => encode(input)))
        expect(outcome(() => orThrow(edge.decode(input)))).toStrictEqual(outcome(() => orThrow(decode(input))))
        expect(edge.admits(input)).toBe(Schema.is(schema)(input))
      }
    }
    expect(copied).toBeGreaterThan(100)
  })

  const Order = Schema.Struct({ price: Schema.Number, note: Schema.optional(Schema.String) })

  it("takes numbers and optional fields, whose JSON has transformations for other values", () => {
    expect(new Copier(Order.ast).copy({ note: "ripe", price: 2.5 })).toEqual({ price: 2.5, note: "ripe" })
    expect(new Copier(Order.ast).copy({ price: NaN })).toBeUndefined()
    expect(SchemaCodec.make(Order).encode({ price: NaN, note: undefined })).toEqual({ price: "NaN", note: null })
  })

  it("takes a plain member of a union whose other members are not plain", () => {
    const Message = Schema.Union([
      Schema.Struct({ _tag: Schema.String, inner: Schema.BigInt }),
      Schema.Union([Schema.TaggedStruct("Big", { size: Schema.BigInt }), Schema.TaggedStruct("Ping", {})]),
    ])
    expect(new Copier(Message.ast).copy({ _tag: "Ping" })).toEqual({ _tag: "Ping" })
    expect(SchemaCodec.make(Message).decode({ _tag: "Ping", inner: "7" })).toEqual(
      Exit.succeed({ _tag: "Ping", inner: 7n }),
    )
  })
})
