/**
 * Takes Schemas apart.
 *
 * @module
 */
import { Schema, SchemaAST } from "effect"
import { compiled } from "../../../internal/compiled.ts"

/** Enough for any Schema that was written by hand. A Schema made by a recursive function may have no end. */
const maxParts = 4096

/** The encoded parts of a Schema, each once, starting with the Schema itself. Stops after `maxParts`. */
export const partsOf = (ast: SchemaAST.AST): Generator<SchemaAST.AST> => reachableFrom(SchemaAST.toEncoded(ast))

/** The decoded parts of a Schema, each once. `more` gives a further inner part of a part. */
export function* reachableFrom(
  ast: SchemaAST.AST,
  more?: (part: SchemaAST.AST) => SchemaAST.AST | undefined,
): Generator<SchemaAST.AST> {
  const parts = new Set([ast])
  const add = (part: SchemaAST.AST | undefined) => part && parts.add(part)
  // This loop also reaches the parts that it adds.
  for (const part of parts) {
    yield part
    if (parts.size >= maxParts) continue
    visitInner(part, add)
    add(more?.(part))
  }
}

/** A node walks thousands of parts when it starts, so this makes no lists. */
const visitInner = (ast: SchemaAST.AST, visit: (inner: SchemaAST.AST) => void): void => {
  switch (ast._tag) {
    case "Declaration":
      return ast.typeParameters.forEach(visit)
    case "Arrays":
      ast.elements.forEach(visit)
      return ast.rest.forEach(visit)
    case "Objects":
      ast.propertySignatures.forEach(({ type }) => visit(type))
      return ast.indexSignatures.forEach(({ type }) => visit(type))
    case "Union":
      return ast.types.forEach(visit)
    case "Suspend":
      return visit(ast.thunk())
  }
}

export const schemaOf = (ast: SchemaAST.AST): Schema.Codec<unknown, unknown> => compiled(Schema.make(ast))
