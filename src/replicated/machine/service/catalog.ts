/**
 * Describes services, so that a node can tell which calls another version of them would apply.
 *
 * @module
 */
import {
  Cause,
  Context,
  Exit,
  type JsonSchema,
  Predicate,
  Record,
  Result,
  Schema,
  SchemaAST,
  SchemaRepresentation,
} from "effect"
import { memoize } from "effect/Function"
import { messageOf } from "../../../internal/messageOf.ts"
import { ofText } from "../../../model/hash.ts"
import type { Catalog, ServiceVersion } from "../../wire/Status.ts"
import { propsOf, ReadOnly } from "./annotations.ts"
import * as Shape from "../callers/Shape.ts"
import { uniqueIndexesIn } from "../commands/UniqueIndexes.ts"
import { formOf } from "../callers/Provided.ts"
import { schemaOf } from "./schemaParts.ts"
import type * as Service from "./Service.ts"

/** Replicas refuse properties that their Schemas do not name; see `Exact.ts`. */
const exact = { onExcessProperty: "error" } as const

const noFields = Schema.Record(Schema.String, Schema.Never)

const hasNoFields = ({ ast }: Schema.Constraint): boolean => {
  const encoded = SchemaAST.toEncoded(ast)
  return SchemaAST.isObjects(encoded) && encoded.propertySignatures.length + encoded.indexSignatures.length === 0
}

/** `null` if JSON Schema cannot express it. */
const textOf = memoize((schema: Schema.Constraint): string | null =>
  Result.getOrNull(
    Result.try(() => JSON.stringify(Schema.toJsonSchemaDocument(hasNoFields(schema) ? noFields : schema, exact))),
  )
)

/** Versions that differ in their `callerId` give keys other names. Under this key, older versions of Synod see that too. */
const callerIdKey = "~callerId"

const providedOf = ({ name, provided = {} }: Service.Any): Record<string, string | null> => {
  const texts = Object.entries(provided).sort(([a], [b]) => a < b ? -1 : 1)
    .flatMap(([key, schema]) => Schema.isSchema(schema) ? [[key, textOf(schema)] as const] : [])
  const { id } = formOf(provided, (problem) => new Error(`service "${name}": ${problem}`))
  return { ...Object.fromEntries(texts), ...id && { [callerIdKey]: JSON.stringify(id) } }
}

const describe = memoize((service: Service.Any): ServiceVersion => {
  const { changes, name, rpcs, state, version: label } = service
  const procedures = Array.from(rpcs.requests.values(), propsOf)
    .sort((a, b) => a._tag < b._tag ? -1 : 1)
  const payloadsOf = (isReadOnly: boolean) =>
    Object.fromEntries(
      procedures.filter(({ annotations }) => Context.get(annotations, ReadOnly) === isReadOnly)
        .map(({ _tag, payloadSchema }) => [_tag, textOf(payloadSchema)] as const),
    )
  const [payloads, reads] = [payloadsOf(false), payloadsOf(true)]
  const answers = procedures.map(({ _tag, successSchema }) => [_tag, textOf(successSchema)])
  const provided = providedOf(service)
  const unique = uniqueIndexesIn(state).map(({ name }) => name).sort()
  const migrations = service.migrations === undefined ? [] : service.migrations.map(({ name }) => name)
  const movesTables = service.migrations?.some(({ table }) => table === undefined) === true
  const parts = [textOf(state), textOf(changes), payloads, reads, answers, provided, ...unique, ...migrations]
  const digest = ofText(JSON.stringify(movesTables ? [...parts, movesTables] : parts))
  const hex = (digest >>> 0).toString(16).padStart(8, "0")
  const version = label === undefined ? hex : `${label} (${hex})`
  return {
    name,
    version,
    payloads,
    reads,
    provided,
    ...unique.length > 0 && { unique },
    ...migrations.length > 0 && { migrations },
    ...movesTables && { movesTables },
  }
})

/** The catalog of these services, with their payloads. */
export const of = (services: ReadonlyArray<Service.Any>): Catalog =>
  services.map(describe).sort((a, b) => a.name < b.name ? -1 : 1)

/** A catalog without its payloads. */
export const versionsOf = (catalog: Catalog): Catalog => catalog.map(({ name, version }) => ({ name, version }))

/** Equal for nodes that run the same versions of the same services. */
export const digestOf = (catalog: Catalog): number => ofText(JSON.stringify(versionsOf(catalog)))

/** Says why a payload may not match, or returns `undefined`. */
export type PayloadCheck = (payload: Schema.Json) => string | undefined

/** Effect writes a struct without fields as "anything but null", and does not read that. */
const withoutNegation = (schema: JsonSchema.JsonSchema): JsonSchema.JsonSchema =>
  Predicate.hasProperty(schema.not, "type") ? {} : schema

const schemaIn = (text: string) =>
  Result.try(() =>
    SchemaRepresentation.fromJsonSchemaDocument(JSON.parse(text), { patterns: "apply", onEnter: withoutNegation })
  )

/** The shape of each service that the middleware of another node provides. One that cannot be read counts as a whole. */
export const shapesOf: (version: ServiceVersion) => Shape.Struct["fields"] = memoize((
  { provided = {} }: ServiceVersion,
) =>
  Record.map(provided, (text) => {
    const schema = text === null ? undefined : Result.getOrUndefined(schemaIn(text))
    return schema === undefined ? null : Shape.of(schema.ast)
  })
)

/** Reads the description of a payload. If Effect cannot, the check passes no payload. */
export const checkOf = (text: string): PayloadCheck => {
  const schema = schemaIn(text)
  if (Result.isFailure(schema)) return () => `its Schema cannot be read here: ${messageOf(schema.failure)}`
  const decode = Schema.decodeUnknownExit(schemaOf(schema.success.ast), exact)
  return (payload) => {
    const decoded = decode(payload)
    return Exit.isSuccess(decoded) ? undefined : `${Cause.prettyErrors(decoded.cause)[0]?.message}`
  }
}
