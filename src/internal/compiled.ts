/**
 * Turns on Effect's compiler for single Schemas. Its other switch would turn it on for all Schemas of the process.
 *
 * @module
 */
import { type Schema, SchemaAST } from "effect"
import { enable } from "effect/schema/SchemaJITCompiler"

/** Enabling one again would discard its code. */
const enabled = new WeakSet<SchemaAST.AST>()

/**
 * Has a Schema compiled at its first use, to decode, encode, check or construct. That pays on a hot path: decoding a ballot's
 * message took 226 ns interpreted, and 88 ns compiled (`deno task bench core`).
 */
export const compiled = <S extends Schema.Top>(schema: S): S => {
  for (const ast of [schema.ast, SchemaAST.flip(schema.ast), SchemaAST.toType(schema.ast)]) {
    if (!enabled.has(ast)) enable(ast)
    enabled.add(ast)
  }
  return schema
}
