/**
 * Tells versions of a service apart by their Schemas.
 *
 * @module
 */
import { Schema, SchemaAST } from "effect"
import { chain, ofText } from "../../../model/digest/hash.ts"
import { rowsOf } from "../../../model/digest/rows.ts"
import { nameOf } from "../../../model/storable/names.ts"
import { partsOf, reachableFrom } from "../parts.ts"

/** Raise it with every change to the way in which digests are taken. Nodes then compare only with their own kind. */
const method = 3

const describe = (ast: SchemaAST.AST): string => {
  const details = SchemaAST.isObjects(ast)
    ? ast.propertySignatures.map(({ name }) => String(name))
    : SchemaAST.isLiteral(ast)
    ? [String(ast.literal)]
    : [String(nameOf(ast)), rowsOf(ast) !== undefined]
  return [ast._tag, SchemaAST.isOptional(ast), ...details].join()
}

/** A digest of the types and the JSON forms of these Schemas. */
export const shapeOf = (schemas: ReadonlyArray<Schema.Codec<unknown, unknown>>): number =>
  schemas
    .flatMap((schema) => [...reachableFrom(schema.ast), ...partsOf(Schema.toCodecJson(schema).ast)])
    .reduce((hash, part) => chain(hash, ofText(describe(part))), method)
