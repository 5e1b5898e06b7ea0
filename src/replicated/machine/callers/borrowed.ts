/**
 * The Schemas by which a service stores callers. For a key that it does not declare, it borrows those of related services. They may
 * differ, so each value gets one that keeps all its fields.
 *
 * @module
 */
import { type Array as Arr, Exit, Schema, type SchemaAST } from "effect"
import type { ProvidedByKey } from "../Service.ts"

type AnySchema = Schema.Codec<unknown, unknown>

const membersOf = new WeakMap<AnySchema, Arr.NonEmptyReadonlyArray<AnySchema>>()

const oneOf = (members: Arr.NonEmptyReadonlyArray<AnySchema>): AnySchema => {
  if (members.length === 1) return members[0]
  const union = Schema.Union(members)
  membersOf.set(union, members)
  return union
}

/** The Schemas of a service, given those of related ones, the nearest first. */
export const withBorrowed = (own: ProvidedByKey, related: ReadonlyArray<ProvidedByKey>): ProvidedByKey => {
  const found = new Map<string, Arr.NonEmptyReadonlyArray<AnySchema>>()
  for (const [key, schema] of related.toReversed().flatMap((schemas) => [...schemas])) {
    const others = found.get(key)
    found.set(key, others === undefined ? [schema] : [schema, ...others.filter((other) => other !== schema)])
  }
  return new Map([...found.entries().map(([key, members]) => [key, oneOf(members)] as const), ...own])
}

type Parser = (schema: AnySchema) => (input: unknown, options: SchemaAST.ParseOptions) => Exit.Exit<unknown, unknown>

const choosing = (parser: Parser) => (schema: AnySchema, input: unknown): AnySchema => {
  const members = membersOf.get(schema)
  if (members === undefined) return schema
  const first = (onExcessProperty: "error" | "ignore") =>
    members.find((member) => Exit.isSuccess(parser(Schema.toCodecJson(member))(input, { onExcessProperty })))
  return first("error") ?? first("ignore") ?? members[0]
}

/** The Schema for a value, and for its JSON. */
export const schemaForValue = choosing(Schema.encodeUnknownExit)
export const schemaForJson = choosing(Schema.decodeUnknownExit)
