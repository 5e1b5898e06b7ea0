/**
 * Tells a page's client the shapes of the answers that it gets (`wire/shapes.ts`).
 *
 * @module
 */
import { Option, Record, type Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import type { Procedure } from "../../machine/service/Procedure.ts"
import type { Response } from "../../wire/messages.ts"
import type { Shape } from "../../wire/shapes.ts"

const missing: Shape = { kinds: ["undefined"] }

/** The shape of a value that has one of these. */
const either = (all: ReadonlyArray<Shape>): Shape => {
  const structs = all.map(({ fields }) => fields).filter((fields) => fields !== undefined)
  const items = all.map(({ items }) => items).filter((items) => items !== undefined)
  const fieldOf = (name: string) => either(structs.map((one) => Option.getOrElse(Record.get(one, name), () => missing)))
  const names = new Set(structs.flatMap((one) => Object.keys(one)))
  return {
    kinds: [...new Set(all.flatMap(({ kinds }) => kinds))],
    ...structs.length > 0 && { fields: Object.fromEntries(names.values().map((name) => [name, fieldOf(name)])) },
    ...items.length > 0 && { items: either(items) },
  }
}

const ofObject = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): Shape => ({
  kinds: ["object"],
  fields: Object.fromEntries(propertySignatures.map(({ name, type }) => [
    String(name),
    SchemaAST.isOptional(type) ? either([shapeOf(type), missing]) : shapeOf(type),
  ])),
  ...indexSignatures.length > 0 && { items: either(indexSignatures.map(({ type }) => shapeOf(type))) },
})

/** It ends at a recursion, and at types such as Option that choose their own JSON. */
const shapeOf = (ast: SchemaAST.AST): Shape => {
  switch (ast._tag) {
    case "Objects":
      return ofObject(ast)
    case "Arrays":
      return { kinds: ["array"], items: either([...ast.elements, ...ast.rest].map(shapeOf)) }
    case "Union":
      return either(ast.types.map(shapeOf))
    case "Literal":
      return { kinds: [typeof ast.literal] }
    case "Enum":
      return either(ast.enums.map(([, value]) => ({ kinds: [typeof value] })))
    case "TemplateLiteral":
      return { kinds: ["string"] }
    case "Never":
      return { kinds: [] }
    case "String":
    case "Number":
    case "BigInt":
    case "Boolean":
    case "Null":
    case "Undefined":
      return { kinds: [ast._tag.toLowerCase()] }
    default:
      return { kinds: ["any"] }
  }
}

/** The shape of a Schema's encoded side, which is where a page's types come from. */
export const shapeOfSchema: (schema: Schema.Constraint) => Shape = memoize(({ ast }: Schema.Constraint) =>
  shapeOf(SchemaAST.toEncoded(ast))
)

/** The procedures that one connection has asked about. */
export class Descriptions {
  /** Set while some wait for the next answer to take them along. */
  unsent: { [procedure: string]: string } | undefined
  private readonly known = new Set<string>()

  ask({ fullName, schema }: Procedure): void {
    if (this.known.has(fullName)) return
    this.known.add(fullName)
    this.unsent = { ...this.unsent, [fullName]: JSON.stringify(shapeOfSchema(schema)) }
  }

  addTo(response: Response): Response {
    if (response._tag !== "Answered") return response
    const shapes = this.unsent
    this.unsent = undefined
    return { ...response, shapes }
  }
}
