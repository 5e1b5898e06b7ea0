/**
 * The fields that a drawn service can have: their Schemas, and a value for each number. Negative numbers give unusual values, which
 * stricter Schemas refuse, and 0 gives empty ones.
 *
 * @module
 */
import { Array as Arr, Effect, Schema, SchemaTransformation } from "effect"
import * as Table from "../../../../model/Table.ts"
import { maxInnerRows } from "../../../../replicated/machine/limits.ts"

/** The Schema of any drawn part. */
export type Any = Schema.Codec<unknown, unknown>

/** A Schema, and the JSON of its value for each number. */
type Type = readonly [schema: Any, jsonOf: (n: number) => Schema.Json]

const converted = <A>(from: Schema.Codec<A>, decode: (stored: A) => number, encode: (value: number) => A): Any =>
  from.pipe(Schema.decodeTo(Schema.Finite, SchemaTransformation.transform({ decode, encode })))

const price = (n: number): string => `${Math.abs(n)}.50`

const leaves = {
  int: [Schema.Int, (n) => n],
  natural: [Schema.Natural, Math.abs],
  number: [Schema.Number, (n) => n === -1 ? "NaN" : n < 0 ? n / 4 : n],
  doubled: [converted(Schema.Finite, (n) => 2 * n, (n) => n / 2), (n) => n],
  text: [Schema.String, (n) => n === 0 ? "" : n < 0 ? `${-n}.299,50 €\n` : price(n)],
  shortText: [Schema.String.check(Schema.isMaxLength(8)), price],
  price: [converted(Schema.String.check(Schema.isPattern(/^\d+\.\d\d$/)), parseFloat, (n) => n.toFixed(2)), price],
  literal: [Schema.Literals([price(0), price(1)]), (n) => price(n % 2)],
  boolean: [Schema.Boolean, (n) => n < 0],
  bigint: [Schema.BigInt, String],
  date: [Schema.Date, (n) => new Date(n).toISOString()],
  bytes: [Schema.Uint8Array, (n) => btoa(String(n))],
} satisfies Record<string, Type>

const some = (n: number, jsonOf: Type[1]): ReadonlyArray<Schema.Json> => n === 0 ? [] : [n, Math.abs(n) + 1].map(jsonOf)

const entries = (n: number, jsonOf: Type[1]) => some(n, jsonOf).map((json, at) => [`key ${at}`, json] as const)

/** For this number, an inner table has more rows than a store takes in one row. */
export const huge = -5

/** A struct, or a class with its fields. */
export const structOf = (fields: { readonly [name: string]: Any }, isClass: boolean): Any =>
  isClass ? Schema.Class<unknown>("Drawn")(fields) as Any : Schema.Struct(fields)

const tagged = (_tag: string, fields: Schema.JsonObject = {}): Schema.Json => ({ _tag, ...fields })

const wrappers = {
  nullOr: ([inner, of]) => [Schema.NullOr(inner), (n) => n % 3 === 0 ? null : of(n)],
  undefinedOr: ([inner, of]) => [Schema.UndefinedOr(inner), (n) => n % 3 === 0 ? null : of(n)],
  orText: ([inner, of]) => [Schema.Union([inner, Schema.String]), (n) => n % 5 === 0 ? "1.299,50" : of(n)],
  tagged: ([value, of]) => [
    Schema.TaggedUnion({ Full: { value }, Empty: {} }),
    (n) => n % 3 === 0 ? tagged("Empty") : tagged("Full", { value: of(n) }),
  ],
  option: ([inner, of]) => [Schema.Option(inner), (n) => n === 0 ? tagged("None") : tagged("Some", { value: of(n) })],
  struct: ([value, of]) => [structOf({ value }, false), (n) => ({ value: of(n) })],
  class: ([value, of]) => [structOf({ value }, true), (n) => ({ value: of(n) })],
  tuple: ([inner, of]) => [Schema.Tuple([Schema.Int, inner]), (n) => [n, of(n)]],
  array: ([inner, of]) => [Schema.Array(inner), (n) => some(n, of)],
  record: ([inner, of]) => [Schema.Record(Schema.String, inner), (n) => Object.fromEntries(entries(n, of))],
  map: ([inner, of]) => [Schema.ReadonlyMap(Schema.String, inner), (n) => entries(n, of)],
  hashMap: ([inner, of]) => [Schema.HashMap(Schema.String, inner), (n) => entries(n, of)],
  hashSet: ([inner, of]) => [Schema.HashSet(inner), (n) => some(n, of).slice(0, 1)],
  table: ([value, of]) => [
    Table.schema(Schema.Struct({ at: Schema.Int, value }), {
      key: ({ at }) => at,
      indexes: { odd: ({ at }) => at % 2 },
    }),
    (n) => (n === huge ? Arr.makeBy(maxInnerRows + 1, of) : some(n, of)).map((value, at) => ({ at, value })),
  ],
} satisfies Record<string, (inner: Type) => Type>

/** The names of the simple types, and of those that wrap another. */
export const [leafNames, wrapperNames] = [Object.keys(leaves) as Array<Leaf>, Object.keys(wrappers) as Array<Wrapper>]
export type Leaf = keyof typeof leaves
export type Wrapper = keyof typeof wrappers

/** The type of a field. Its outermost wrapper comes first. */
export interface Field {
  readonly leaf: Leaf
  readonly wrappers: ReadonlyArray<Wrapper>
  readonly presence: "required" | "optionalKey" | "optional" | "default"
}

/** Fields by name. */
export type Fields = { readonly [name: string]: Field }

/** A class or a table accepts only its own values, so equal fields share one Schema. */
const types = new Map<string, Type>()

/**
 * A service refuses values that have the same JSON, such as `null` and `undefined`, or `NaN` and "NaN". Nor can it compare tables
 * in a set if their rows have byte arrays.
 */
const isUsable = (name: Wrapper, { leaf, presence, wrappers: all }: Field): boolean =>
  !(name === "nullOr" && (presence === "optional" || all.includes("undefinedOr"))) &&
  !(name === "hashSet" && leaf === "bytes" && all.includes("table")) &&
  !(name === "orText" && leaf === "number")

const typeOf = (field: Field): Type => {
  const [{ leaf }, names] = [field, field.wrappers.filter((name) => isUsable(name, field))]
  const id = [...names, leaf].join()
  const type = types.get(id) ?? names.reduceRight<Type>((inner, name) => wrappers[name](inner), leaves[leaf])
  types.set(id, type)
  return type
}

/** A missing table counts as empty. Effect's decoder must be told so. */
const schemaOf = (field: Field): Any => {
  const [{ presence, wrappers: [outermost] }, [schema, jsonOf]] = [field, typeOf(field)]
  if (presence === "optional" || presence === "optionalKey") return Schema[presence](schema)
  if (presence === "required" && outermost !== "table") return schema
  const fallback = Schema.decodeSync(Schema.toCodecJson(schema))(jsonOf(presence === "required" ? 0 : 7))
  return schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed(Schema.encodeSync(schema)(fallback))))
}

export const schemasOf = (fields: Fields): { readonly [name: string]: Any } =>
  Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, schemaOf(field)]))

/** The JSON of some fields. Few numbers leave out a field that may be missing, and some make it `undefined`. */
export const jsonOf = (fields: Fields, n: number): Schema.JsonObject =>
  Object.fromEntries(
    Object.entries(fields).filter(([, { presence }]) => presence === "required" || (n !== 0 && n !== -2))
      .map(([name, field]) => [name, field.presence === "optional" && n % 4 === 0 ? null : typeOf(field)[1](n)]),
  )
