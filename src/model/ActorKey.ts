/**
 * The key of an actor: a string, a number, a boolean, or a struct of those. A singleton has `null`.
 *
 * @module
 */
import { Array as Arr, Context, Predicate, Schema, SchemaAST } from "effect"
import type { Part } from "./table/Key.ts"

/** The key of some actor. */
export type ActorKey = Part | { readonly [field: string]: Part } | null

/** A field of a key. A key that is no struct has one field, without a name. */
export interface Field {
  readonly name: string | undefined
  readonly type: "string" | "number" | "boolean"
}

const typeOf = (ast: SchemaAST.AST): Field["type"] | undefined => {
  if (ast.encoding !== undefined || SchemaAST.isOptional(ast)) return undefined
  if (SchemaAST.isString(ast) || SchemaAST.isTemplateLiteral(ast)) return "string"
  if (SchemaAST.isNumber(ast)) return "number"
  if (SchemaAST.isBoolean(ast)) return "boolean"
  if (SchemaAST.isLiteral(ast)) {
    return (["string", "number", "boolean"] as const).find((type) => isOf(type, ast.literal))
  }
  const [only, ...others] = new Set(SchemaAST.isUnion(ast) ? ast.types.map(typeOf) : [])
  return others.length === 0 ? only : undefined
}

const isOf = (type: Field["type"], value: unknown): boolean =>
  ({ string: Predicate.isString, number: Predicate.isNumber, boolean: Predicate.isBoolean })[type](value)

const fieldsOf = (ast: SchemaAST.AST): ReadonlyArray<Field> | undefined => {
  if (SchemaAST.isNull(ast)) return []
  const isStruct = SchemaAST.isObjects(ast) && ast.indexSignatures.length === 0 && ast.encoding === undefined
  const found = isStruct
    ? ast.propertySignatures.map(({ name, type }) => ({ name: String(name), type: typeOf(type) }))
    : [{ name: undefined, type: typeOf(ast) }]
  return found.length > 0 && found.every((field): field is Field => field.type !== undefined) ? found : undefined
}

/** The keys of one type of actor. */
export class ActorKeys {
  readonly schema: Schema.Codec<ActorKey, unknown>
  readonly fields: ReadonlyArray<Field>

  /** Throws if the Schema is not that of a key. */
  constructor(actor: string, schema: Schema.Codec<ActorKey, unknown> = Schema.Null) {
    const fields = fieldsOf(schema.ast)
    if (fields === undefined) {
      throw new TypeError(
        `the key of the actor "${actor}" must be a string, a number, a boolean, or a struct of those, without optional ` +
          "fields and without transformations",
      )
    }
    this.schema = schema
    this.fields = fields
  }

  /** The names and the types of the fields, in their order. Stored data depends on all three. */
  get shape(): string {
    return this.fields.map(({ name, type }) => name === undefined ? type : `${name}: ${type}`).join(", ") || "none"
  }

  /** The parts that stand in front of the keys of an actor's rows. */
  partsOf(key: ActorKey): readonly [Part, ...Array<Part>] {
    if (key === null) return [""]
    if (typeof key !== "object") return [key]
    // Its Schema has at least one field, and none is optional.
    return this.fields.map(({ name }) => key[String(name)]) as [Part, ...Array<Part>]
  }

  /** The key whose parts stand at the front of these. */
  fromParts(parts: ReadonlyArray<Part>): ActorKey {
    const named = Arr.zipWith(this.fields, parts, ({ name }, part) => [name, part] as const)
    const [first] = named
    return first === undefined ? null : first[0] === undefined ? first[1] : Object.fromEntries(named)
  }

  /** A key with just the fields of its Schema, in that order. */
  inOrder(key: ActorKey): ActorKey {
    return key !== null && typeof key === "object" ? this.fromParts(this.partsOf(key)) : key
  }

  /** A key as JSON. Equal keys have the same text, whatever the order of their fields is. */
  textOf(key: ActorKey): string {
    const isStruct = key !== null && typeof key === "object"
    return JSON.stringify(key, isStruct ? this.fields.map(({ name }) => String(name)) : undefined)
  }
}

/** Annotates the procedures of the service behind a type of actor. The payload of each is `{ key, payload }`. */
export const OfActor: Context.Reference<ActorKeys | undefined> = Context.Reference<ActorKeys | undefined>(
  "@synod/synod/actors/OfActor",
  { defaultValue: () => undefined },
)
