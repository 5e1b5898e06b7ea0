/**
 * Decodes JSON without dropping properties that the Schema does not name. They may matter to another version of the
 * Schema.
 *
 * @module
 */
import { Exit, Schema, SchemaAST } from "effect"
import { compiled } from "../../../internal/compiled.ts"
import { isAnyJson } from "../../../model/storable/declarations.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { partsOf, reachableFrom } from "./schemaParts.ts"

/** A codec whose `decode` also fails if the JSON has a property that the encoded Schema does not name. */
export const make = <A>(
  schema: Schema.Codec<A, unknown>,
  options?: SchemaAST.ParseOptions,
): SchemaCodec.JsonCodec<A> => {
  const lenient = SchemaCodec.make(schema, options)
  let decode: Decode<A> | undefined
  return { ...lenient, decode: (input) => (decode ??= exactly(schema, lenient.decode, options))(input) }
}

type Decode<A> = SchemaCodec.JsonCodec<A>["decode"]

const exactly = <A>(
  schema: Schema.Codec<A, unknown>,
  decode: Decode<A>,
  options?: SchemaAST.ParseOptions,
): Decode<A> => {
  const encoded = Schema.toEncoded(Schema.toCodecJson(schema))
  const names = namesOf(encoded.ast, reachableFrom(schema.ast).every(isUntransformed))
  // For Effect, a struct without fields accepts any value except null.
  const named = names?.size === 0 ? Schema.Record(Schema.String, Schema.Never) : encoded
  // Checks only the input, not the intermediate values of a transformation.
  const check = Schema.decodeUnknownExit(compiled(named), { ...options, onExcessProperty: "error" })
  return (input) => {
    // Effect's check would be a second parse of each payload.
    if (names !== undefined && isWithin(input, names)) return decode(input)
    const checked = check(input)
    return Exit.isFailure(checked) ? Exit.failCause(checked.cause) : decode(input)
  }
}

/** The names of a struct's properties, each with its own names if it is a struct too. */
type Names = ReadonlyMap<PropertyKey, Names | "flat">

/** A transformation may accept what its encoded Schema does not, as `catchDecoding` does. */
const isUntransformed = (ast: SchemaAST.AST): boolean =>
  ast.encoding === undefined && (ast._tag !== "Declaration" || isAnyJson(ast))

/** `undefined` unless it is a struct. If it `mayNest`, its properties may be such structs too. */
const namesOf = (ast: SchemaAST.AST, mayNest: boolean): Names | undefined => {
  if (!SchemaAST.isObjects(ast) || ast.indexSignatures.length > 0) return undefined
  const names = new Map<PropertyKey, Names | "flat">()
  for (const { name, type } of ast.propertySignatures) {
    const inner = partsOf(type).every(isFlat) ? "flat" : mayNest ? namesOf(type, mayNest) : undefined
    if (inner === undefined) return undefined
    names.set(name, inner)
  }
  return names
}

const isFlat = (ast: SchemaAST.AST): boolean => {
  switch (ast._tag) {
    case "String":
    case "Number":
    case "Boolean":
    case "Null":
    case "Undefined":
    case "Literal":
    case "Enum":
    case "TemplateLiteral":
    case "Never":
    case "Union":
    case "Arrays":
      return true
    default:
      return isAnyJson(ast)
  }
}

const isWithin = (input: unknown, names: Names): boolean => {
  if (typeof input !== "object") return false
  for (const name in input) {
    const inner = names.get(name)
    if (inner === undefined || (inner !== "flat" && !isWithin(Reflect.get(input, name), inner))) return false
  }
  return true
}
