/**
 * The Schemas by which a service stores callers. It borrows those of related services for a key that it does not declare, and for a
 * caller with fields that it does not list. So each value gets a Schema that keeps all its fields.
 *
 * @module
 */
import { type Array as Arr, Exit, Schema, type SchemaAST } from "effect"
import type { ProvidedByKey } from "../service/Service.ts"

type AnySchema = Schema.Codec<unknown, unknown>

interface Choice {
  readonly members: Arr.NonEmptyReadonlyArray<AnySchema>
  /** Whether the first member is the service's own. */
  readonly hasOwn: boolean
  /** The member that a related service has declared. */
  readonly ofService: (name: string) => AnySchema | undefined
}

const choices = new WeakMap<AnySchema, Choice>()

const oneOf = (choice: Choice): AnySchema => {
  if (choice.members.length === 1) return choice.members[0]
  const union = Schema.Union(choice.members)
  choices.set(union, choice)
  return union
}

/** The Schemas of a service, given those of related ones by their names, the nearest first. */
export const withBorrowed = (own: ProvidedByKey, related: ReadonlyMap<string, ProvidedByKey>): ProvidedByKey => {
  const found = new Map<string, Choice["members"]>()
  for (const [key, schema] of [own, ...related.values()].toReversed().flatMap((schemas) => [...schemas])) {
    const others = found.get(key)
    found.set(key, others === undefined ? [schema] : [schema, ...others.filter((other) => other !== schema)])
  }
  const schemaOf = (key: string, members: Choice["members"]) =>
    oneOf({ members, hasOwn: own.has(key), ofService: (name) => related.get(name)?.get(key) })
  return new Map(found.entries().map(([key, members]) => [key, schemaOf(key, members)]))
}

/** The Schema that a related service has declared, if there is a choice. */
export const schemaOfService = (schema: AnySchema, name: string): AnySchema | undefined =>
  choices.get(schema)?.ofService(name)

type Parser = (schema: AnySchema) => (input: unknown, options: SchemaAST.ParseOptions) => Exit.Exit<unknown, unknown>

const choosing = (parser: Parser) => (schema: AnySchema, input: unknown): AnySchema => {
  const choice = choices.get(schema)
  if (choice === undefined) return schema
  const { hasOwn, members, members: [first] } = choice
  const fits = (onExcessProperty: "error" | "ignore") => (member: AnySchema) =>
    Exit.isSuccess(parser(Schema.toCodecJson(member))(input, { onExcessProperty }))
  // A Schema that asks for less would hide that a field is missing.
  if (hasOwn && !fits("ignore")(first)) return first
  return members.find(fits("error")) ?? members.find(fits("ignore")) ?? first
}

/** The Schema for a value, and for its JSON. */
export const schemaForValue = choosing(Schema.encodeUnknownExit)
export const schemaForJson = choosing(Schema.decodeUnknownExit)
