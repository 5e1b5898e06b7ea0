/**
 * What a JSON Schema allows at one place in a row. That only says how to read a text. The nodes judge the result.
 *
 * @module
 */
import { Predicate, type Schema } from "effect"
import { isArray } from "../../model/Json.ts"
import { fieldOf } from "../../replicated/machine/stored/Stored.ts"

type Node = Schema.JsonObject

export const isStruct = (json: Schema.Json | undefined): json is Schema.JsonObject =>
  typeof json === "object" && json !== null && !isArray(json)

/** Each keyword of JSON Schema may be absent. */
const listIn = (json: Schema.Json | undefined): Schema.JsonArray => Array.isArray(json) ? json : []
const fieldsIn = (json: Schema.Json | undefined): Node => isStruct(json) ? json : {}

const anything = ["string", "number", "boolean", "null", "array", "object"].map((type): Node => ({ type }))

/** The members of a union, each with one type. */
const membersOf = (schema: Schema.Json, definitions: Node): ReadonlyArray<Node> => {
  if (!isStruct(schema)) return schema === false ? [] : anything
  const { $ref, anyOf = schema.oneOf, type } = schema
  if (typeof $ref === "string") {
    const name = decodeURIComponent($ref.slice("#/$defs/".length)).replaceAll("~1", "/").replaceAll("~0", "~")
    return membersOf(fieldOf(definitions, name) ?? true, definitions)
  }
  if (anyOf !== undefined) return listIn(anyOf).flatMap((member) => membersOf(member, definitions))
  return typeof type === "string" ? [schema] : anything
}

/** A type of JSON, or a kind of string. "string" is any text. */
type Kind =
  | "string"
  | "number"
  | "integer"
  | "boolean"
  | "null"
  | "array"
  | "object"
  | "date-time"
  | "decimal"
  | "bigint"

const kindOf = ({ enum: words, "x-decoded": decoded, type }: Node): unknown => {
  if (type !== "string") return type
  if (words !== undefined) return "word"
  return decoded ?? type
}

/** The schemas of the fields that an object does not name. */
const othersIn = ({ additionalProperties = true, patternProperties }: Node): Schema.JsonArray =>
  [additionalProperties, ...Object.values(fieldsIn(patternProperties))].filter((schema) => schema !== false)

/** The values that one place may hold. For a union of structs, a field allows whatever any of them allows. */
export class Shape {
  /** The strings that it names one by one. */
  readonly words: ReadonlyArray<string>
  /** The fields that some of its structs name, and those that all of them need. */
  readonly names: ReadonlyArray<string>
  readonly required: ReadonlyArray<string>
  /** Whether the struct allows other fields too. */
  readonly isOpen: boolean
  /** How many of the first elements have shapes of their own. */
  readonly tupleLength: number
  private readonly kinds: ReadonlySet<unknown>
  private readonly objects: ReadonlyArray<Node>
  private readonly arrays: ReadonlyArray<Node>
  private readonly definitions: Node
  private readonly parts = new Map<string | number | undefined, Shape>()

  private constructor(schemas: Schema.JsonArray, definitions: Node) {
    const members = [...new Set(schemas.flatMap((schema) => membersOf(schema, definitions)))]
    this.definitions = definitions
    this.kinds = new Set(members.map(kindOf))
    this.words = members.flatMap((member) => listIn(member.enum)).filter(Predicate.isString)
    this.objects = members.filter(({ type }) => type === "object")
    this.arrays = members.filter(({ type }) => type === "array")
    this.tupleLength = Math.max(0, ...this.arrays.map(({ prefixItems }) => listIn(prefixItems).length))
    this.names = [...new Set(this.objects.flatMap(({ properties }) => Object.keys(fieldsIn(properties))))]
    this.required = this.names.filter((name) => this.objects.every(({ required }) => listIn(required).includes(name)))
    this.isOpen = this.objects.some((object) => othersIn(object).length > 0)
  }

  /** The shape of a JSON Schema that has its definitions under `$defs`. */
  static of(schema: Node): Shape {
    return new Shape([schema], fieldsIn(schema.$defs))
  }

  allows(kind: Kind): boolean {
    return this.kinds.has(kind)
  }

  get allowsNumbers(): boolean {
    return this.allows("number") || this.allows("integer")
  }

  /** Whether the shape allows numbers that are written as strings, so that they keep all their digits. */
  get allowsDigits(): boolean {
    return this.allows("decimal") || this.allows("bigint")
  }

  allowsOnly(kind: Kind | "word"): boolean {
    return this.kinds.size === 1 && this.kinds.has(kind)
  }

  get isOption(): boolean {
    return this.allowsOnly("object") && this.names.join() === "_tag,value" && this.required.includes("_tag") &&
      this.at("_tag").words.join() === "Some,None"
  }

  /** The shape of the value within an `Option`. Any other shape is its own. */
  get inner(): Shape {
    return this.isOption ? this.at("value") : this
  }

  /** Each of its structs alone. */
  get structs(): ReadonlyArray<Shape> {
    return this.objects.map((object) => new Shape([object], this.definitions))
  }

  /** The shape of a field or an element. */
  at(step: string | number): Shape {
    // The others share one shape, so a file cannot make this cache grow.
    const key = typeof step === "number" ? Math.min(step, this.tupleLength) : this.names.find((name) => name === step)
    let part = this.parts.get(key)
    if (part === undefined) this.parts.set(key, part = new Shape(this.schemasAt(step), this.definitions))
    return part
  }

  private schemasAt(step: string | number): Schema.JsonArray {
    return typeof step === "number"
      ? this.arrays.map(({ items = true, prefixItems }) => listIn(prefixItems)[step] ?? items)
      : this.objects.flatMap((object) => fieldOf(fieldsIn(object.properties), step) ?? othersIn(object))
  }
}
