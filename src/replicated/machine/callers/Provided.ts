/**
 * The services that middleware provides to a handler, on their way through the log.
 *
 * @module
 */
import { Cause, Context, Exit, Option, Record, Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import { messageOf } from "../../../internal/messageOf.ts"
import { CheckedJson } from "../../../model/Json.ts"
import type * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { idOf } from "./callerId.ts"
import type { Form } from "./Form.ts"
import * as Shape from "./Shape.ts"
import { reachableFrom } from "../service/schemaParts.ts"

/**
 * The Schema of each service that the middleware of these procedures provides, by the service's key. Further keys are for
 * references, which no type declares.
 */
export type Schemas<Rpcs> =
  & { readonly [key: string]: Schema.Codec<unknown, unknown> | null }
  & {
    readonly [
      Service in Extract<
        RpcMiddleware.Provides<Rpc.Middleware<Rpcs>>,
        Context.ServiceClass.Shape<string, unknown>
      > as Service["key"]
    ]: Schema.Codec<Service["Service"], unknown> | null
  }

/** Provided services in the JSON of their Schemas, by their keys. */
export const Values = Schema.Record(Schema.String, CheckedJson)
export type Values = typeof Values.Type

type AnySchema = Schema.Codec<unknown, unknown>

/**
 * JSON has no `undefined`, so such a service is stored as a mark: this word before its key. Older versions of Synod left it out, and
 * they ignore the mark.
 */
const undefinedMark = "undefined "

type Admitting = Pick<SchemaCodec.JsonCodec<unknown>, "admits">

/** The mark for a service that a context provides as `undefined`, if its Schema allows that. */
export const markOf = (
  context: Context.Context<never>,
  key: string,
  { admits }: Admitting,
): ReadonlyArray<readonly [string, Schema.Json]> =>
  Option.isSome(Context.getOption(context, Context.Service<unknown>(key))) && admits(undefined)
    ? [[undefinedMark + key, null]]
    : []

/** The key of the service that a mark stands for; `undefined` if it is no mark. */
export const markedBy = (name: string): string | undefined =>
  name.startsWith(undefinedMark) ? name.slice(undefinedMark.length) : undefined

/** Who a caller is. Marks do not count, so every version of Synod finds the same answer for a key. */
export const withoutMarks = (values: Values): Values =>
  Object.keys(values).some(markedBy) ? Record.filter(values, (_, name) => markedBy(name) === undefined) : values

const hasSecret = (schema: AnySchema): boolean =>
  reachableFrom(schema.ast).some(({ annotations }) => annotations?.["expected"] === "Redacted")

/** How these Schemas describe a caller. Throws what `refuse` makes if `callerId` is in a wrong place. */
export const formOf = (schemas: object, refuse: (problem: string) => Error): Form => {
  const services = Object.entries(schemas).filter(([, schema]) => Schema.isSchema(schema)).map(([key, schema]) => {
    const { ast } = Schema.toCodecJson(schema)
    const shape = Shape.of(ast)
    const id = idOf(ast, shape, (problem) => refuse(`the provided service "${key}" ${problem}`))
    return { key, shape, id, hidden: Shape.hiddenIn(ast), unshaped: Shape.unshapedIn(ast) }
  })
  const fields = Object.fromEntries(services.map(({ key, shape }) => [key, shape]))
  const ids = services.flatMap(({ id, key }) => id === undefined ? [] : [[key, id] as const])
  const hidden = services.flatMap((service) => service.hidden).join()
  const unshaped = services.flatMap((service) => service.unshaped).join()
  return {
    all: { fields },
    ...ids.length > 0 && { id: { fields: Object.fromEntries(ids) } },
    ...hidden !== "" && { hidden },
    ...unshaped !== "" && { unshaped },
  }
}

/** Converts the provided services of one service. */
export class Provided {
  readonly form: Form
  /** The JSON of the form. */
  readonly formText: string
  /** The Schemas of the services that go through the log. */
  readonly schemas: Map<string, AnySchema> = new Map()
  private readonly codecs = new Map<string, SchemaCodec.JsonCodec<unknown>>()

  /** Throws what `refuse` makes if a Schema is not fit for the log. */
  constructor(
    schemas: object,
    codecOf: (schema: AnySchema, what: string) => SchemaCodec.JsonCodec<unknown>,
    refuse: (problem: string) => Error,
  ) {
    for (const [key, schema] of Object.entries(schemas)) {
      if (schema === null) continue
      const what = `the provided service "${key}"`
      if (!Schema.isSchema(schema)) throw refuse(`${what} has no Schema; give it one, or null if no handler needs it`)
      // The type of a definition's `provided` ensures that it needs no services.
      const checked = schema as AnySchema
      if (hasSecret(checked)) {
        throw refuse(
          `${what} contains a Redacted value, which the log would hold in clear; provide who the caller is, and ` +
            "keep the credentials in a service whose Schema is null",
        )
      }
      this.schemas.set(key, checked)
      this.codecs.set(key, codecOf(checked, what))
    }
    this.form = formOf(schemas, refuse)
    this.formText = JSON.stringify(this.form)
  }

  /** Takes the provided services from the context of a middleware. Throws if one does not match its Schema. */
  encode(context: Context.Context<never>): Values {
    const values: Array<readonly [string, Schema.Json]> = []
    for (const [key, codec] of this.codecs) {
      const service = Context.getOrUndefined(context, Context.Service<unknown>(key))
      try {
        if (service === undefined) values.push(...markOf(context, key, codec))
        else values.push([key, codec.encode(service)])
      } catch (cause) {
        throw new Error(`the provided service "${key}" does not match its Schema: ${messageOf(cause)}`)
      }
    }
    return Object.fromEntries(values)
  }

  /** The services for a handler, or an error message. Leaves out those that the service no longer names. */
  decode(values: Values): Context.Context<never> | string {
    const services = new Map<string, unknown>()
    for (const [key, value] of Object.entries(values)) {
      const marked = markedBy(key)
      if (marked !== undefined && this.codecs.get(marked)?.admits(undefined)) services.set(marked, undefined)
      const decoded = this.codecs.get(key)?.decode(value)
      if (decoded === undefined) continue
      if (Exit.isFailure(decoded)) {
        return `the provided service "${key}" does not match its Schema: ${Cause.squash(decoded.cause)}`
      }
      services.set(key, decoded.value)
    }
    return Context.makeUnsafe(services)
  }
}
