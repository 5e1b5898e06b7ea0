/**
 * The caller that a message, a timer or a job keeps: what middleware had provided to its sender.
 *
 * An entry may wait for years, and its caller's Schema may gain a field meanwhile. Its handler still runs then, with the fields
 * that the stored caller has. It dies only if it reads another. If the Schema does not show its fields, it dies if it reads any.
 *
 * An older version may run an entry too, during a deploy or after a rollback. What it sends keeps the parts that it does not know.
 *
 * @module
 */
import { Cause, Context, Exit, Predicate, Record, Result, Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import { messageOf } from "../internal/messageOf.ts"
import { schemaForJson, schemaForValue, schemaOfService } from "../replicated/machine/callers/borrowed.ts"
import { markedBy, markOf, type Values } from "../replicated/machine/callers/Provided.ts"
import type { ProvidedByKey } from "../replicated/machine/service/Service.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"

type AnySchema = Schema.Codec<unknown, unknown>
type Struct = AnySchema & { readonly fields: Readonly<Record<string, AnySchema>> }

const codecOf = memoize((schema: AnySchema) => SchemaCodec.make(schema))

const isStruct = (schema: AnySchema): schema is Struct => Predicate.hasProperty(schema, "fields")

const isUnion = (schema: AnySchema): schema is AnySchema & { readonly members: ReadonlyArray<AnySchema> } =>
  Predicate.hasProperty(schema, "members")

/** Whether it only makes another Schema optional, or gives that a brand. */
const isWrapper = (schema: AnySchema): schema is AnySchema & { readonly schema: AnySchema } =>
  Predicate.hasProperty(schema, "schema") &&
  (schema.ast.context?.isOptional === true || Predicate.hasProperty(schema, "identifier"))

const isArray = (schema: AnySchema): schema is AnySchema & { readonly value: AnySchema } =>
  schema.ast._tag === "Arrays" && Predicate.hasProperty(schema, "value")

/** A struct for each field. Only a struct knows that a key is optional, or has a default. */
const fieldsOf = memoize(({ fields }: Struct) =>
  Object.entries(fields).map(([name, schema]) => ({ name, schema, codec: codecOf(Schema.Struct({ [name]: schema })) }))
)

/** The stored form of each decoded value, so that its handler can pass it on. */
const originals = new WeakMap<object, { readonly json: Schema.Json; readonly isComplete: boolean }>()

/** The stored services that no Schema of this version names. */
const Unknown = Context.Service<Values>("@synod/synod/actors/StoredCallers/Unknown")

/** Marks the key of a service that a version has passed on unread. That may have dropped it for good, so `preflight` ignores it. */
const unread = "unread "

const cure =
  "keep the type of each field, and make a new field optional, or give it a default with Schema.withDecodingDefaultKey"

const unreadable = (path: string) => (): never => {
  throw new Error(`it has read ${path}, which the caller that was stored with it lacks or has in another form; ${cure}`)
}

/** The members of a union, also within a wrapper. Any other Schema is its only member. */
const membersOf = (schema: AnySchema): ReadonlyArray<AnySchema> => {
  if (isUnion(schema)) return schema.members.flatMap(membersOf)
  return isWrapper(schema) ? membersOf(schema.schema) : [schema]
}

/** Whether JSON may come from an earlier version of this member: it has its tags, and no field of another. */
const resembles = (member: AnySchema, json: unknown): boolean => {
  if (!isStruct(member) || !Predicate.isObject(json)) return isArray(member) && Array.isArray(json)
  return Object.entries(json).every(([name, value]) => {
    const ast = member.fields[name]?.ast
    return ast !== undefined && (ast._tag !== "Literal" || ast.literal === value)
  })
}

/** A value whose unreadable fields throw; `undefined` if the fault is not that of a field. */
const incomplete = (schema: AnySchema, json: unknown, path: string): object | undefined => {
  const [only, other] = isStruct(schema) ? [schema] : membersOf(schema).filter((member) => resembles(member, json))
  if (only === undefined || other !== undefined) return undefined
  if (isStruct(only)) return incompleteStruct(only, json, path)
  return isArray(only) && Array.isArray(json) ? incompleteArray(only.value, json, path) : undefined
}

const incompleteArray = (item: AnySchema, json: ReadonlyArray<Schema.Json>, path: string): object | undefined => {
  const items = json.map((stored) => ({ stored, decoded: codecOf(item).decode(stored) }))
  if (items.every(({ decoded }) => Exit.isSuccess(decoded))) return undefined
  const values = items.map(({ decoded, stored }, at) =>
    Exit.isSuccess(decoded) ? decoded.value : incomplete(item, stored, `${path}[${at}]`)
  )
  return values.includes(undefined) ? undefined : values
}

const incompleteStruct = (schema: Struct, json: unknown, path: string): object | undefined => {
  const stored = Predicate.isObject(json) ? json : {}
  const fields = fieldsOf(schema).map((field) => ({ ...field, decoded: field.codec.decode(stored) }))
  if (fields.every(({ decoded }) => Exit.isSuccess(decoded))) return undefined
  const value: object = Object.create(Reflect.get(schema, "prototype") ?? Object.prototype)
  for (const { decoded, name, schema } of fields) {
    if (Exit.isSuccess(decoded)) {
      Object.assign(value, decoded.value)
      continue
    }
    const place = `${path}.${name}`
    const inner = Predicate.isObjectOrArray(stored[name]) ? incomplete(schema, stored[name], place) : undefined
    Object.defineProperty(value, name, { enumerable: true, get: inner === undefined ? unreadable(place) : () => inner })
  }
  return value
}

const kindsOf = (type: SchemaAST.AST): ReadonlyArray<string> => {
  if (type._tag === "Union") return type.types.flatMap(kindsOf)
  if (type._tag === "Suspend") return kindsOf(type.thunk())
  return type._tag === "Null" || type._tag === "Undefined" ? [] : [type._tag]
}

/** Whether JSON that a Schema refuses must have been an object. */
const standsForObject = (json: Schema.Json, schema: AnySchema): boolean => {
  const areObjects = kindsOf(SchemaAST.toType(schema.ast)).map((kind) =>
    ["Objects", "Arrays", "Declaration"].includes(kind)
  )
  return json !== null && areObjects.includes(true) && (Predicate.isObjectOrArray(json) || !areObjects.includes(false))
}

/** An object that can only be passed on; `undefined` if the value may be a primitive, since nobody would notice a comparison with it. */
const opaque = (schema: AnySchema, json: Schema.Json, path: string): object | undefined => {
  if (!standsForObject(json, schema)) return undefined
  const die = unreadable(`a part of ${path}`)
  return new Proxy({}, { get: die, has: die, ownKeys: die, getOwnPropertyDescriptor: die, getPrototypeOf: die })
}

const mismatch = (key: string, cause: Cause.Cause<unknown>): string =>
  `its stored caller does not match the Schema of "${key}" in "provided": ${messageOf(Cause.squash(cause))}; ${cure}`

const parse = (text: string): ReadonlyArray<readonly [string, Schema.Json]> => {
  const values: Values = JSON.parse(text)
  return Object.entries(values)
}

const keyIn = (stored: string): string => stored.startsWith(unread) ? stored.slice(unread.length) : stored

/** The keys of the services that were provided as `undefined`, and may still be. */
const undefinedIn = (schemas: ProvidedByKey, text: string): ReadonlyArray<string> =>
  parse(text).flatMap(([stored]) => markedBy(keyIn(stored)) ?? []).filter((key) => {
    const schema = schemas.get(key)
    return schema !== undefined && codecOf(schema).admits(undefined)
  })

const isFields = (json: Schema.Json | undefined): json is Schema.JsonObject => Predicate.isObject(json)

/** The object or array within a string, as `Schema.fromJsonString` writes it. */
const jsonIn = (text: string): Schema.Json | undefined =>
  /^[[{]/.test(text) ? Result.getOrUndefined(Result.try((): Schema.Json => JSON.parse(text))) : undefined

/** Adds the fields that a Schema has left out of a stored value. */
const withFieldsOf = (json: Schema.Json, original: Schema.Json | undefined): Schema.Json => {
  if (Predicate.isString(json) && Predicate.isString(original) && json !== original) {
    const inner = jsonIn(json)
    return inner === undefined ? json : JSON.stringify(withFieldsOf(inner, jsonIn(original)))
  }
  if (Array.isArray(json) && Array.isArray(original) && json.length === original.length) {
    return json.map((item, at) => withFieldsOf(item, original[at]))
  }
  if (!isFields(json) || !isFields(original)) return json
  return { ...original, ...Record.map(json, (field, name) => withFieldsOf(field, original[name])) }
}

const encodeOne = (key: string, schema: AnySchema, value: unknown): Schema.Json => {
  const original = Predicate.isObjectOrArray(value) ? originals.get(value) : undefined
  if (original?.isComplete === false) return original.json
  const json = Result.try(() => codecOf(schemaForValue(schema, value)).encode(value))
  if (Result.isSuccess(json)) return withFieldsOf(json.success, original?.json)
  throw new Error(`the provided service "${key}" does not match its Schema: ${messageOf(json.failure)}`)
}

/** The JSON of the provided services in a context; `undefined` if it has none. Throws if one does not match its Schema. */
export const encode = (schemas: ProvidedByKey, context: Context.Context<never>): string | undefined => {
  const values: Array<readonly [string, Schema.Json]> = []
  const unknown = Context.getOrUndefined(context, Unknown)
  if (unknown !== undefined) values.push(...Object.entries(Record.mapKeys(unknown, (key) => unread + key)))
  for (const [key, schema] of schemas) {
    const value = Context.getOrUndefined(context, Context.Service<unknown>(key))
    if (value === undefined) values.push(...markOf(context, key, codecOf(schema)))
    else values.push([key, encodeOne(key, schema, value)])
  }
  return values.length === 0 ? undefined : JSON.stringify(Object.fromEntries(values))
}

/** The Schema by which a receiver gets a caller. Its own applies if the sender's has left out a field that it requires. */
const schemaFor = (receiver: string, declared: AnySchema, json: Schema.Json): AnySchema => {
  const schema = schemaForJson(declared, json)
  const own = schemaOfService(declared, receiver)
  if (own === undefined || own === schema || !resembles(own, json)) return schema
  const decoded = codecOf(schema).decode(json)
  return Exit.isSuccess(decoded) && !codecOf(own).admits(decoded.value) ? own : schema
}

/** The services for a handler of the type `receiver`, or an error message. */
export const decode = (schemas: ProvidedByKey, text: string, receiver: string): Context.Context<never> | string => {
  const services = new Map<string, unknown>(undefinedIn(schemas, text).map((key) => [key, undefined]))
  const unknown = new Map<string, Schema.Json>()
  for (const [stored, json] of parse(text)) {
    const key = keyIn(stored)
    const declared = schemas.get(markedBy(key) ?? key)
    if (declared !== undefined && markedBy(key) !== undefined) continue
    if (declared === undefined) {
      unknown.set(key, json)
      continue
    }
    const schema = schemaFor(receiver, declared, json)
    const decoded = codecOf(schema).decode(json)
    const value = Exit.isSuccess(decoded) ? decoded.value : incomplete(schema, json, key) ?? opaque(schema, json, key)
    if (Exit.isFailure(decoded) && value === undefined) return mismatch(key, decoded.cause)
    if (Predicate.isObjectOrArray(value)) originals.set(value, { json, isComplete: Exit.isSuccess(decoded) })
    services.set(key, value)
  }
  if (unknown.size > 0) services.set(Unknown.key, Object.fromEntries(unknown))
  return Context.makeUnsafe(services)
}

const unlisted = (key: string): string =>
  `"provided" no longer lists "${key}", which its stored caller has; add its Schema, or null if no handler needs it`

/** Why this version cannot read all of a stored caller; `undefined` if it can. `mayNeed` judges the keys without a Schema. */
export const faultIn = (
  schemas: ProvidedByKey,
  text: string,
  receiver: string,
  mayNeed: (key: string) => boolean = () => false,
): string | undefined => {
  const all = parse(text).filter(([key]) => schemas.has(keyIn(key)) || (key === keyIn(key) && !markedBy(key)))
  const stored = new Map(all.map(([key, json]) => [keyIn(key), json]))
  const [added] = lackedBy(schemas, text)
  for (const [key, json] of stored) {
    const schema = schemas.get(key)
    if (schema === undefined && added !== undefined) {
      return `its stored caller has "${key}", and this version provides "${added}" instead; keep "${key}" in "provided"`
    }
    if (schema === undefined && mayNeed(key)) return unlisted(key)
    const decoded = schema && codecOf(schemaFor(receiver, schema, json)).decode(json)
    if (decoded !== undefined && Exit.isFailure(decoded)) return mismatch(key, decoded.cause)
  }
  return undefined
}

/** The keys of the services that a stored caller lacks. */
export const lackedBy = (schemas: ProvidedByKey, text: string): ReadonlyArray<string> => {
  const stored = new Set([...parse(text).map(([key]) => keyIn(key)), ...undefinedIn(schemas, text)])
  return schemas.keys().filter((key) => !stored.has(key)).toArray()
}
