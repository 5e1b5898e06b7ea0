/**
 * Which fields the JSON of a Schema has. Two versions of a program can compare values by the fields that both know.
 *
 * @module
 */
import { Array as Arr, Equal, Predicate, Record, Schema, SchemaAST } from "effect"
import { isArray, sortedTextOf } from "../../../model/Json.ts"
import { reachableFrom } from "../service/schemaParts.ts"

/** A struct. In a union, `tags` has the fields whose values are fixed. */
export interface Struct {
  readonly fields: { readonly [name: string]: Shape }
  readonly optional?: ReadonlyArray<string>
  readonly tags?: Schema.JsonObject
}

/** A struct, a union of structs, or an array or record with structs in it. Any other value counts as a whole: `null`. */
export type Shape = Struct | { readonly anyOf: ReadonlyArray<Struct> } | { readonly each: Shape } | null

const membersOf = (shape: Struct | { readonly anyOf: ReadonlyArray<Struct> }): ReadonlyArray<Struct> =>
  "anyOf" in shape ? shape.anyOf : [shape]

const Inner = Schema.suspend((): Schema.Codec<Shape> => Shape)

export const Struct: Schema.Codec<Struct> = Schema.Struct({
  fields: Schema.Record(Schema.String, Inner),
  optional: Schema.optionalKey(Schema.Array(Schema.String)),
  tags: Schema.optionalKey(Schema.Record(Schema.String, Schema.Json)),
})

const Shape: Schema.Codec<Shape> = Schema.Union([
  Struct,
  Schema.Struct({ anyOf: Schema.Array(Struct) }),
  Schema.Struct({ each: Inner }),
  Schema.Null,
])

// ---------------------------------------------------------------------------------------------------------------------
// The shape of a Schema.

type AST = SchemaAST.AST

/** A deeper part counts as a whole, and so does one that contains itself. */
const maxDepth = 8

/** The Schema that describes the JSON of this one at its top. Its inner parts keep their annotations. */
export const encodedOf = (ast: AST): AST => {
  const link = ast.encoding?.at(-1)
  return link === undefined ? ast : encodedOf(link.to)
}

/** The alternatives of a Schema that may be an object or an array in JSON. */
export const alternativesOf = (ast: AST, above: ReadonlyArray<AST> = []): ReadonlyArray<AST> => {
  const encoded = encodedOf(ast)
  if (above.length > maxDepth) return [Schema.Unknown.ast]
  switch (encoded._tag) {
    case "Union":
      return encoded.types.flatMap((type) => alternativesOf(type, above))
    case "Suspend":
      return alternativesOf(encoded.thunk(), [...above, encoded])
    case "Objects":
    case "Arrays":
    case "Declaration":
    case "Unknown":
    case "ObjectKeyword":
      return [encoded]
    default:
      return []
  }
}

export const isStruct = (ast: AST): ast is SchemaAST.Objects =>
  SchemaAST.isObjects(ast) && ast.indexSignatures.length === 0

const structOf = (ast: SchemaAST.Objects, above: ReadonlyArray<AST>): Struct => {
  const properties = ast.propertySignatures.map(({ name, type }) => [String(name), type] as const)
  const optional = properties.filter(([, type]) => SchemaAST.isOptional(encodedOf(type))).map(([name]) => name)
  const fields = Object.fromEntries(properties.map(([name, type]) => [name, ofAny([type], [...above, ast])]))
  return optional.length === 0 ? { fields } : { fields, optional }
}

const tagsOf = ({ propertySignatures }: SchemaAST.Objects): Schema.JsonObject =>
  Object.fromEntries(propertySignatures.flatMap(({ name, type }) => {
    const encoded = encodedOf(type)
    const isTag = SchemaAST.isLiteral(encoded) && !SchemaAST.isOptional(encoded)
    return isTag && typeof encoded.literal !== "bigint" ? [[name, encoded.literal]] : []
  }))

const itemsOf = (ast: AST): ReadonlyArray<AST> => {
  if (SchemaAST.isArrays(ast)) return [...ast.elements, ...ast.rest]
  const isRecord = SchemaAST.isObjects(ast) && ast.propertySignatures.length === 0
  return isRecord ? ast.indexSignatures.map(({ type }) => type) : []
}

/** The shape of a value that matches any of these. */
const ofAny = (asts: ReadonlyArray<AST>, above: ReadonlyArray<AST>): Shape => {
  const all = asts.flatMap((ast) => alternativesOf(ast))
  const [first, second] = all
  if (first === undefined || above.length >= maxDepth || all.some((ast) => above.includes(ast))) return null
  if (second !== undefined) {
    return all.every(isStruct) ? { anyOf: all.map((ast) => ({ ...structOf(ast, above), tags: tagsOf(ast) })) } : null
  }
  if (isStruct(first)) return structOf(first, above)
  const each = ofAny(itemsOf(first), [...above, first])
  return each && { each }
}

/** The shape of a Schema whose encoded side is JSON. */
export const of = (ast: AST): Shape => ofAny([ast], [])

/** The names of the fields that no shape has, because their struct is encoded as a string. */
export const hiddenIn = (ast: AST): ReadonlyArray<string> =>
  Array.from(reachableFrom(ast))
    .filter((part) => part.encoding !== undefined && SchemaAST.isString(encodedOf(part)))
    .flatMap((part) => Array.from(reachableFrom(part)).filter(isStruct))
    .flatMap(({ propertySignatures }) => propertySignatures.map(({ name }) => String(name)))

/** The parts of these Schemas that count as a whole in their shape. */
const wholePartsOf = (asts: ReadonlyArray<AST>, shape: Shape): ReadonlyArray<AST> => {
  const all = asts.flatMap((ast) => alternativesOf(ast))
  if (shape === null) return all
  if ("each" in shape) return wholePartsOf(all.flatMap(itemsOf), shape.each)
  return Arr.zip(all.filter(isStruct), membersOf(shape)).flatMap(([{ propertySignatures }, { fields }]) =>
    propertySignatures.flatMap(({ name, type }) => wholePartsOf([type], fields[String(name)] ?? null))
  )
}

/** The names of the fields within those parts, such as a struct that contains itself. */
export const unshapedIn = (ast: AST): ReadonlyArray<string> =>
  wholePartsOf([ast], of(ast))
    .flatMap((part) => Array.from(reachableFrom(part)).filter(SchemaAST.isObjects))
    .flatMap(({ propertySignatures }) => propertySignatures.map(({ name }) => String(name)))

// ---------------------------------------------------------------------------------------------------------------------
// Values.

const isObject = (value: Schema.Json | undefined): value is Schema.JsonObject => Predicate.isObject(value)

const own = <A>(record: { readonly [name: string]: A }, name: string): A | undefined =>
  Object.hasOwn(record, name) ? record[name] : undefined

const tagNamesOf = (members: ReadonlyArray<Struct>): ReadonlySet<string> =>
  new Set(members.map(({ tags = {} }) => Object.keys(tags).sort().join()))

/**
 * Whether two shapes cannot be compared field by field. Some part counts as a whole in only one, or is another kind of
 * container there, or a union with other tags.
 */
export const differInKind = (a: Shape, b: Shape): boolean => {
  if (a === null || b === null) return a !== b
  if ("each" in a || "each" in b) return differInKind(eachOf(a), eachOf(b))
  const [ofA, ofB] = [membersOf(a), membersOf(b)]
  if (tagNamesOf(ofA).symmetricDifference(tagNamesOf(ofB)).size > 0) return true
  return ofA.some((one) => ofB.some((other) => Equal.equals(one.tags, other.tags) && fieldsDifferInKind(one, other)))
}

const fieldsDifferInKind = (a: Struct, b: Struct): boolean =>
  Record.some(a.fields, (inner, name) => {
    const other = own(b.fields, name)
    return other !== undefined && differInKind(inner, other)
  })

/** The struct that describes a value. Of a union, it is the member with the value's tags and most of its fields. */
export const structFor = (value: Schema.JsonObject, shape: Shape): Struct | undefined => {
  if (shape === null || "each" in shape) return undefined
  if ("fields" in shape) return shape
  const fitOf = ({ fields }: Struct) => Object.keys(value).filter((name) => Object.hasOwn(fields, name)).length
  const tagged = shape.anyOf.filter(({ tags = {} }) => Record.every(tags, (tag, name) => own(value, name) === tag))
  return tagged.toSorted((a, b) => fitOf(b) - fitOf(a))[0]
}

const eachOf = (shape: Shape): Shape => shape !== null && "each" in shape ? shape.each : null

/** Names a field by the way to it. All items of an array or a record have the same way. */
export type Path = string

const below = (path: Path, name: string): Path => `${path}${name.length}:${name}`

const none: ReadonlySet<Path> = new Set()

const cutPart = (value: Schema.Json, shape: Shape, without: ReadonlySet<Path>, path: Path): Schema.Json => {
  if (shape === null || typeof value !== "object" || value === null) return value
  const cutItem = (item: Schema.Json) => cutPart(item, eachOf(shape), without, path)
  if (isArray(value)) return value.map(cutItem)
  const struct = structFor(value, shape)
  return struct === undefined ? Record.map(value, cutItem) : cut(value, struct, without, path)
}

/** A value with only the fields of a struct, in their order there. It also leaves out those in `without`. */
export const cut = (
  value: Schema.JsonObject,
  { fields }: Struct,
  without: ReadonlySet<Path> = none,
  path: Path = "",
): Schema.JsonObject => {
  const kept: { [name: string]: Schema.Json } = {}
  for (const name in fields) {
    const part = own(value, name)
    const inner = without.size === 0 ? path : below(path, name)
    if (part !== undefined && !without.has(inner)) kept[name] = cutPart(part, fields[name] ?? null, without, inner)
  }
  return kept
}

/** A field that a value has. */
export interface Field {
  readonly path: Path
  readonly parent: Path
  readonly isOptional: boolean
}

/** The fields of a value at all depths, each before those within it. One within an array comes once for each item. */
export function* fieldsOf(value: Schema.Json, shape: Shape, parent: Path = ""): Generator<Field> {
  if (shape === null || typeof value !== "object" || value === null) return
  const struct = isObject(value) ? structFor(value, shape) : undefined
  for (const [name, part] of Object.entries(value)) {
    const inner = struct === undefined ? eachOf(shape) : own(struct.fields, name)
    const path = struct === undefined ? parent : below(parent, name)
    if (inner === undefined) continue
    if (struct !== undefined) yield { path, parent, isOptional: struct.optional?.includes(name) === true }
    yield* fieldsOf(part, inner, path)
  }
}

/** The leaf of a field that a value lacks. */
export const absent = ""

/**
 * The texts of a value's smallest parts, in the order of a shape. If the value comes from a Schema with the shape `known`,
 * a field that this lacks gives `undefined`.
 */
export function* leavesOf(
  value: Schema.Json | undefined,
  shape: Shape,
  known: Shape = shape,
): Generator<string | undefined> {
  if (value === undefined) return yield absent
  const struct = isObject(value) ? structFor(value, shape) : undefined
  if (struct !== undefined && isObject(value)) {
    const { fields } = structFor(value, known) ?? struct
    for (const [name, inner] of Object.entries(struct.fields)) {
      const knownInner = own(fields, name)
      if (knownInner === undefined) yield undefined
      else yield* leavesOf(own(value, name), inner, knownInner)
    }
  } else if (eachOf(shape) !== null && typeof value === "object" && value !== null) {
    for (const [name, item] of Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1)) {
      yield JSON.stringify(name)
      yield* leavesOf(item, eachOf(shape), eachOf(known))
    }
  } else {
    yield sortedTextOf(value)
  }
}
