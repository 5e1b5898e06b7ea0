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
import { partsOf } from "./schemaParts.ts"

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
  const names = namesOf(encoded.ast)
  // For Effect, a struct without fields accepts any value except null.
  const named = names?.size === 0 ? Schema.Record(Schema.String, Schema.Never) : encoded
  // Checks only the input, not the intermediate values of a transformation.
  const check = Schema.decodeUnknownExit(compiled(named), { ...options, onExcessProperty: "error" })
  return (input) => {
    // Effect would interpret this check at each call, which takes half a microsecond of the five that it takes to
    // apply a put.
    if (names !== undefined && isWithin(input, names)) return decode(input)
    const checked = check(input)
    return Exit.isFailure(checked) ? Exit.failCause(checked.cause) : decode(input)
  }
}

/** The names of a struct's properties, provided that no other struct is inside it. */
const namesOf = (ast: SchemaAST.AST): ReadonlySet<PropertyKey> | undefined => {
  const [whole, ...parts] = partsOf(ast)
  if (whole === undefined || !SchemaAST.isObjects(whole) || whole.indexSignatures.length > 0) return undefined
  if (!parts.every(isFlat)) return undefined
  return new Set(whole.propertySignatures.map(({ name }) => name))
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

const isWithin = (input: unknown, names: ReadonlySet<PropertyKey>): boolean => {
  if (typeof input !== "object") return false
  for (const name in input) if (!names.has(name)) return false
  return true
}
