/**
 * Takes Schemas apart.
 *
 * @module
 */
import { Schema, SchemaAST } from "effect"
import { compiled } from "../../internal/compiled.ts"

/** Enough for any Schema that was written by hand. A Schema made by a recursive function may have no end. */
const maxParts = 4096

/** The encoded parts of a Schema, each once, starting with the Schema itself. Stops after `maxParts`. */
export const partsOf = (ast: SchemaAST.AST): Generator<SchemaAST.AST> => reachableFrom(SchemaAST.toEncoded(ast))

/** The decoded parts of a Schema, each once. `more` gives further inner parts of a part. */
export function* reachableFrom(
  ast: SchemaAST.AST,
  more: (part: SchemaAST.AST) => ReadonlyArray<SchemaAST.AST> = () => [],
): Generator<SchemaAST.AST> {
  const parts = new Set([ast])
  // This loop also reaches the parts that it adds.
  for (const part of parts) {
    yield part
    if (parts.size < maxParts) { for (const inner of [...innerOf(part), ...more(part)]) parts.add(inner) }
  }
}

const innerOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => {
  switch (ast._tag) {
    case "Declaration":
      return ast.typeParameters
    case "Arrays":
      return [...ast.elements, ...ast.rest]
    case "Objects":
      return [...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type)
    case "Union":
      return ast.types
    case "Suspend":
      return [ast.thunk()]
    default:
      return []
  }
}

export const schemaOf = (ast: SchemaAST.AST): Schema.Codec<unknown, unknown> => compiled(Schema.make(ast))
