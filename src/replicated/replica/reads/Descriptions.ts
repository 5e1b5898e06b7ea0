/**
 * Tells a page's client the shapes of its answers, and the fingerprint of the payloads (`wire/shapes.ts`).
 *
 * @module
 */
import { Option, Record, type Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import { ofText } from "../../../model/hash.ts"
import type { Procedure } from "../../machine/service/Procedure.ts"
import { partsOf } from "../../machine/service/schemaParts.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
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

/** What one part of a Schema adds to its type. */
const outlineOf = (part: SchemaAST.AST): ReadonlyArray<unknown> => [
  part._tag,
  SchemaAST.isOptional(part),
  part._tag === "Literal" && String(part.literal),
  part._tag === "Enum" && part.enums,
  part._tag === "Objects" && part.propertySignatures.map(({ name, type }) => [String(name), type._tag]),
]

/** It changes when a procedure comes or goes, or gets another type of payload or another access. */
const fingerprintOf: (services: StateMachine["services"]) => number = memoize((services: StateMachine["services"]) => {
  const outlines = services.values().flatMap(({ service }) => service.procedures.values()).map(
    (
      { access, fullName, isReadOnly, payloadAst },
    ) => [fullName, access, isReadOnly, ...partsOf(payloadAst).map(outlineOf)],
  )
  return ofText(JSON.stringify(outlines.toArray()))
})

/** What one connection has asked about. */
export class Descriptions {
  /** Whether something waits for a response to take it along. */
  hasUnsent = false
  /** Whether the client has asked for anything. */
  isWanted = false
  private shapes: { [procedure: string]: string } | undefined
  private payloads: number | undefined
  private readonly known = new Set<string>()

  /** Notes the first request that sets `wantsShape`. */
  begin({ services }: StateMachine): void {
    this.payloads = fingerprintOf(services)
    this.isWanted = this.hasUnsent = true
  }

  ask({ fullName, schema }: Procedure): void {
    if (this.known.has(fullName)) return
    this.known.add(fullName)
    this.shapes = { ...this.shapes, [fullName]: JSON.stringify(shapeOfSchema(schema)) }
    this.hasUnsent = true
  }

  addTo(response: Response): Response {
    const { payloads, shapes } = this
    if (response._tag === "Invalid") return { ...response, payloads }
    if (response._tag !== "Answered") return response
    this.shapes = this.payloads = undefined
    this.hasUnsent = false
    return { ...response, shapes, payloads }
  }
}
