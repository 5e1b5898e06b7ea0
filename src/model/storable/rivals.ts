/**
 * Finds the members of a union that could take each other's JSON. A `Date` is stored as a string, so beside a string it could
 * come back as one.
 *
 * @module
 */
import { Schema, SchemaAST } from "effect"

/** The types of JSON that an encoded Schema has. Tags tell objects apart, and `null` stands for all that is blank. */
const typesOf = (ast: SchemaAST.AST): ReadonlyArray<string> => {
  switch (ast._tag) {
    case "Null":
    case "Objects":
      return []
    case "String":
    case "TemplateLiteral":
      return ["string"]
    case "Number":
      return ["number"]
    case "Boolean":
      return ["boolean"]
    case "Literal":
      return [typeof ast.literal]
    case "Arrays":
      return ["array"]
    case "Union":
      return ast.types.flatMap(typesOf)
    default:
      return ["string", "number", "boolean", "array"]
  }
}

const jsonTypesOf = (ast: SchemaAST.AST): ReadonlyArray<string> =>
  typesOf(SchemaAST.toEncoded(Schema.toCodecJson(Schema.make<Schema.Top>(ast)).ast))

/** Whether another member has a type of JSON that this one has too. */
export const hasRival = (member: SchemaAST.AST, { types }: SchemaAST.Union): boolean => {
  const own = jsonTypesOf(member)
  return types.some((other) => other !== member && jsonTypesOf(other).some((type) => own.includes(type)))
}
