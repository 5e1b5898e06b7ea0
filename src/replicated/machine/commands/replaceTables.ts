/**
 * Gives the tables within a Schema another encoding.
 *
 * @module
 */
import { SchemaAST, SchemaGetter, SchemaTransformation } from "effect"
import { type Definition, definitionOf } from "../../../model/table/Definition.ts"
import { isFromRows } from "../../../model/table/schema.ts"

type AST = SchemaAST.AST

/**
 * Returns a function that encodes a table, or decodes one: the new Schema is used in one direction only. `rows` is the
 * Schema of the table's usual form, an array of rows.
 */
export type Replace = (definition: Definition, rows: AST) => (value: unknown) => unknown

const isPassedThrough = ({ transformation }: SchemaAST.Link): boolean =>
  transformation._tag === "Transformation" && transformation.encode === SchemaGetter.passthrough()

/** A Schema for any value. An optional key stays optional. */
const anyFor = ({ context }: AST): AST => new SchemaAST.Any(undefined, undefined, undefined, context)

/** The new encoding of a table; `undefined` if a user's transformation looks at its rows. A default does not. */
const ofTable = ([first, ...later]: SchemaAST.Encoding, definition: Definition, replace: Replace) => {
  // A table that also decodes an older form has its own form first.
  const [rows] = SchemaAST.isUnion(first.to) ? first.to.types : [first.to]
  if (rows === undefined || !isFromRows(first.transformation) || !later.every(isPassedThrough)) return
  const convert = replace(definition, rows)
  return [
    new SchemaAST.Link(anyFor(first.to), SchemaTransformation.transform({ decode: convert, encode: convert })),
    ...later.map(({ to, transformation }) => new SchemaAST.Link(anyFor(to), transformation)),
  ] as const
}

/** A copy of a node with other inner nodes, or with another encoding. */
const rebuilt = (ast: AST, inner: (ast: AST) => AST, encoding: SchemaAST.Encoding | undefined): AST => {
  const common = [ast.annotations, ast.checks, encoding, ast.context] as const
  switch (ast._tag) {
    case "Declaration": {
      const { encodingChecks, encodingRun, run, typeParameters } = ast
      return new SchemaAST.Declaration(typeParameters.map(inner), run, ...common, encodingChecks, encodingRun)
    }
    case "Arrays": {
      const { elements, encodingChecks, isMutable, rest } = ast
      return new SchemaAST.Arrays(isMutable, elements.map(inner), rest.map(inner), ...common, encodingChecks)
    }
    case "Objects":
      return new SchemaAST.Objects(
        ast.propertySignatures.map(({ name, type }) => new SchemaAST.PropertySignature(name, inner(type))),
        ast.indexSignatures.map(({ parameter, type }) => new SchemaAST.IndexSignature(parameter, inner(type))),
        ...common,
        ast.encodingChecks,
      )
    case "Union":
      return new SchemaAST.Union(ast.types.map(inner), ast.options, ...common, ast.encodingChecks)
    case "Suspend":
      return new SchemaAST.Suspend(() => inner(ast.thunk()), ...common)
    default:
      return ast
  }
}

const same = (ast: AST): AST => ast

/**
 * Makes a function that replaces the encodings of tables. It leaves alone the tables within a value that is transformed
 * as a whole after they are encoded, because that transformation expects their rows.
 */
export const replaceTables = (replace: Replace): (ast: AST) => AST => {
  const known = new Map<AST, AST>()
  const make = (ast: AST): AST => {
    const { encoding } = ast
    if (encoding === undefined) return rebuilt(ast, replaced, undefined)
    const definition = definitionOf(ast)
    if (definition !== undefined) return rebuilt(ast, same, ofTable(encoding, definition, replace) ?? encoding)
    const [first, ...later] = encoding
    const follow = (link: SchemaAST.Link) =>
      link === encoding.at(-1) ? new SchemaAST.Link(replaced(link.to), link.transformation) : link
    return rebuilt(ast, same, [follow(first), ...later.map(follow)])
  }
  const replaced = (ast: AST): AST => {
    const result = known.get(ast) ?? make(ast)
    known.set(ast, result)
    return result
  }
  return replaced
}
