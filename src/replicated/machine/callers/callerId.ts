/**
 * The annotation that says which field of a provided Schema tells callers apart.
 *
 * @module
 */
import type { Schema, SchemaAST } from "effect"
import { reachableFrom } from "../service/schemaParts.ts"
import * as Shape from "./Shape.ts"

const annotation = "@synod/synod/callerId"

/**
 * Marks the field of a provided Schema that says who calls. The keys of calls then belong to that field, whatever else
 * middleware provides. If you mark several fields, they count together.
 *
 * @example
 * ```ts
 * import { callerId } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const provided = { Caller: Schema.Struct({ user: callerId(Schema.String), role: Schema.String }) }
 * ```
 */
export const callerId = <S extends Schema.Top>(schema: S): S["Rebuild"] => schema.annotate({ [annotation]: true })

const isMarked = ({ annotations, checks }: SchemaAST.AST): boolean =>
  annotations?.[annotation] === true || checks?.some((check) => check.annotations?.[annotation] === true) === true

/** Whether a Schema is marked as a whole. The mark may be inside `optional` or `NullOr`, or on either side of a codec. */
const isId = (ast: SchemaAST.AST): boolean => {
  if (isMarked(ast) || ast.encoding?.some(({ to }) => isId(to)) === true) return true
  const present = ast._tag === "Union" ? ast.types.filter(({ _tag }) => _tag !== "Null" && _tag !== "Undefined") : []
  return present.length > 0 && present.every(isId)
}

const hasMark = (ast: SchemaAST.AST): boolean => reachableFrom(ast, Shape.encodedOf).some(isMarked)

const misplaced = "has callerId in a place that not every caller has once, such as an array or a union of structs; " +
  "mark a field of the struct itself, or of a struct within it"

/** The part of a shape that is marked; `undefined` if none is. Throws what `refuse` makes if a mark is elsewhere. */
export const idOf = (
  ast: SchemaAST.AST,
  shape: Shape.Shape,
  refuse: (problem: string) => Error,
): Shape.Shape | undefined => {
  if (isId(ast)) return shape
  if (!hasMark(ast)) return undefined
  const [struct] = Shape.alternativesOf(ast)
  if (shape === null || !("fields" in shape) || struct === undefined || !Shape.isStruct(struct)) throw refuse(misplaced)
  const marked = struct.propertySignatures.flatMap(({ name, type }) => {
    const id = idOf(type, shape.fields[String(name)] ?? null, refuse)
    return id === undefined ? [] : [[name, id] as const]
  })
  if (marked.length === 0) throw refuse("has callerId on a field that its JSON lacks; mark it on the encoded side")
  return { fields: Object.fromEntries(marked) }
}
