/**
 * The JSON Schema of a row. To Effect, a date or a decimal is just a string. Here `x-decoded` tells them apart, so that a
 * program without the service's code knows how to read one. `format` would not do: users give one to plain strings too.
 *
 * @module
 */
import { Schema, SchemaAST } from "effect"
import { nameOf } from "../../../model/storable/declarations.ts"
import { schemaOf } from "../service/schemaParts.ts"

type AST = SchemaAST.AST

const keyword = "x-decoded"

/** A user's own transformation may write a date in any way. So only Effect's count, which say what they expect. */
const formats: ReadonlyArray<readonly [expected: RegExp, format: string]> = [
  [/decoded as a Date(Time\.Utc)?$/, "date-time"],
  [/decoded as a (BigDecimal|(finite )?number)$/, "decimal"],
  [/representing a bigint$/, "bigint"],
]

const formatOf = ({ annotations, checks }: AST): string | undefined => {
  const expected = [annotations, checks?.[0].annotations].map((said) => String(said?.["expected"]))
  return formats.find(([pattern]) => expected.some((text) => pattern.test(text)))?.[1]
}

const lastLinkOf = ({ encoding }: AST): SchemaAST.Link | undefined => encoding?.at(-1)

/** Only the JSON of `Schema.DateTimeUtc` does not say so. */
const isOfUtc = (ast: AST): boolean =>
  nameOf(ast) === "effect/schema/DateTimeUtc" &&
  lastLinkOf(ast)?.transformation === lastLinkOf(Schema.toCodecJson(Schema.DateTimeUtc).ast)?.transformation

const iso = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))?$/

/** What `encodedOf` says of a bad date. */
export const notADate =
  "Expected a real date in ISO 8601, with a zone if it has a time. Write it like 2031-05-04 or 2031-05-04T14:30:00Z"

/** Every month has 28 days, so most days need no calendar. */
const isDay = (day: string): boolean =>
  /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])$/.test(day) || new Date(day).toJSON() === `${day}T00:00:00.000Z`

/** `Date` guesses at other forms, and takes the 30th of February for a day in March. */
const isDate = Schema.makeFilter((text: string) => {
  const day = iso.exec(text)?.[1]
  return (day !== undefined && !Number.isNaN(Date.parse(text)) && isDay(day)) ||
    notADate
})

const withFormat = (ast: AST, format: string | undefined): AST => {
  if (format === undefined) return ast
  const marked = new SchemaAST.String({ ...ast.annotations, [keyword]: format }, ast.checks, undefined, ast.context)
  return format === "date-time" ? Schema.make<Schema.String>(marked).check(isDate).ast : marked
}

/** The encoded side of a part, given that of its inner parts. */
const rebuilt = (ast: AST, inner: (part: AST) => AST): AST => {
  const link = lastLinkOf(ast)
  if (link !== undefined) return isOfUtc(ast) ? withFormat(link.to, "date-time") : inner(link.to)
  const { annotations, checks, context } = SchemaAST.toEncoded(ast)
  const same = [annotations, checks, undefined, context] as const
  switch (ast._tag) {
    case "String":
      return withFormat(ast, formatOf(ast))
    case "Objects":
      return new SchemaAST.Objects(
        ast.propertySignatures.map(({ name, type }) => new SchemaAST.PropertySignature(name, inner(type))),
        ast.indexSignatures.map(({ parameter, type }) => new SchemaAST.IndexSignature(parameter, inner(type))),
        ...same,
      )
    case "Arrays":
      return new SchemaAST.Arrays(ast.isMutable, ast.elements.map(inner), ast.rest.map(inner), ...same)
    case "Union":
      return new SchemaAST.Union(ast.types.map(inner), ast.options, ...same)
    case "Suspend":
      return new SchemaAST.Suspend(() => inner(ast.thunk()), ...same)
    default:
      return ast
  }
}

/** The JSON of a row, with its strings marked. Unlike the row's own Schema, it is strict about dates. */
export const encodedOf = (row: AST): AST => {
  const known = new Map<AST, AST>()
  const encoded = (ast: AST): AST => {
    const result = known.get(ast) ?? rebuilt(ast, encoded)
    known.set(ast, result)
    return result
  }
  return encoded(Schema.toCodecJson(schemaOf(row)).ast)
}

/** It is of draft 2020-12, with its definitions under `$defs`. Throws if JSON Schema cannot express the row. */
export const jsonSchemaOf = (row: AST): Schema.JsonObject => {
  const { definitions, schema } = Schema.toJsonSchemaDocument(schemaOf(encodedOf(row)), {
    onExcessProperty: "error",
    includeAnnotationKey: (key) => key === keyword,
  })
  return JSON.parse(JSON.stringify({ ...schema, $defs: definitions }))
}
