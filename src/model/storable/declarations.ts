/**
 * Tells the Schemas apart that Effect declares: its own, and the classes of users.
 *
 * @module
 */
import { Predicate, SchemaAST } from "effect"

/** The name that Effect gives to one of its own Schemas, such as "effect/schema/HashMap". */
export const nameOf = ({ annotations }: SchemaAST.AST): unknown => {
  const representation = annotations?.["representation"]
  return Predicate.hasProperty(representation, "id") ? representation.id : undefined
}

export const isAnyJson = (ast: SchemaAST.AST): boolean =>
  ["effect/schema/Json", "effect/schema/MutableJson"].includes(String(nameOf(ast)))

/** The type parameter from which a Schema is decoded, if any. */
export const sourceOf = (ast: SchemaAST.AST): SchemaAST.AST | undefined =>
  SchemaAST.isDeclaration(ast) && ast.encoding?.[0].to === ast.typeParameters[0] ? ast.typeParameters[0] : undefined

/** The struct from which Effect has made a class. A set of strings that is decoded from a string only looks like one. */
export const fieldsOfClass = (ast: SchemaAST.AST): SchemaAST.AST | undefined =>
  String(nameOf(ast)).startsWith("effect/schema/") ? undefined : sourceOf(ast)
