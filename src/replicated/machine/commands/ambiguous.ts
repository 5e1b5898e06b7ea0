/**
 * Keeps a value in a snapshot from coming back as another member of its union, as a `Date` would beside a string.
 *
 * Under write sets, a call that stores such a value dies. Commands have always accepted it, and must keep their outcome.
 * So its JSON gets the name of its type: `{ "~as": "effect/schema/Date", "value": "1970-…" }`. Other values stay as they are.
 *
 * @module
 */
import { Cause, Equal, Exit, Schema, SchemaAST } from "effect"
import { violated } from "../../../internal/invariant.ts"
import { nameOf } from "../../../model/storable/declarations.ts"
import { hasRival } from "../../../model/storable/rivals.ts"
import { definitionOf } from "../../../model/table/Definition.ts"
import * as Exact from "../service/Exact.ts"
import { reachableFrom, schemaOf } from "../service/schemaParts.ts"

type AST = SchemaAST.AST

const isNamed = Schema.is(Schema.Struct({ "~as": Schema.String, value: Schema.Unknown }))

const membersOf = (ast: AST): ReadonlyArray<AST> =>
  SchemaAST.isUnion(ast) && ast.encoding === undefined ? ast.types.flatMap(membersOf) : [ast]

/** Whether some values of a Schema have another type in JSON, as `NaN` has. */
const changesType = (ast: AST): boolean =>
  ast.encoding !== undefined || ast._tag === "BigInt" || ast._tag === "Number" || ast._tag === "Declaration"

/** Whether a union may read a value as another one. The rows of a table are left to that table's own codec. */
export const isAmbiguous = (ast: AST): boolean =>
  SchemaAST.isUnion(ast) && ast.encoding === undefined &&
  ast.types.some((type) => membersOf(type).some(changesType) && hasRival(type, ast) || isAmbiguous(type)) &&
  reachableFrom(ast).every((part) => definitionOf(part) === undefined)

/** Whether a Schema has such a union anywhere, also in the rows of a table or in the encoded side of a transformation. */
export const hasAmbiguous = (ast: AST): boolean =>
  reachableFrom(ast, (part) => definitionOf(part)?.row ?? part.encoding?.at(-1)?.to).some(
    isAmbiguous,
  )

/** Converts the values of such a union to JSON and back. Both functions throw if the Schema does not match. */
export const namingCodec = (union: AST): Record<"encode" | "decode", (value: unknown) => unknown> => {
  const codecOf = (ast: AST) => Exact.make(schemaOf(ast))
  const plain = codecOf(union)
  const members = membersOf(union).map((ast) => ({
    name: String(nameOf(ast) ?? ast._tag),
    is: Schema.is(schemaOf(SchemaAST.toType(ast))),
    codec: codecOf(ast),
  }))
  const read = (json: unknown) => {
    const named = isNamed(json) && members.filter(({ name }) => name === json["~as"])
    return named && named.map(({ codec }) => codec.decode(json.value)).find(Exit.isSuccess) || plain.decode(json)
  }
  return {
    encode: (value) => {
      const json = plain.encode(value)
      const back = read(json)
      if (Exit.isSuccess(back) && Equal.equals(back.value, value)) return json
      const { codec, name } = members.find(({ is }) => is(value)) ?? violated("a value matches no member of its union")
      return { "~as": name, value: codec.encode(value) }
    },
    decode: (json) => {
      const back = read(json)
      if (Exit.isFailure(back)) throw Cause.squash(back.cause)
      return back.value
    },
  }
}

const openingOfNamed = '{"~as":"'

/** Makes a function that takes JSON piece by piece, and returns whether that has named a type so far. */
export const nameFinder = (): (piece: string) => boolean => {
  let [isFound, tail] = [false, ""]
  return (piece) => {
    const text = tail + piece
    tail = text.slice(-openingOfNamed.length)
    return isFound ||= text.includes(openingOfNamed)
  }
}
