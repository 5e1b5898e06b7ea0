/** The facts of an OpenAPI description: routes, what their requests may hold, and what their answers do. */

interface JsonSchema {
  readonly $ref?: string
  readonly type?: string
  readonly enum?: ReadonlyArray<unknown>
  readonly anyOf?: ReadonlyArray<JsonSchema>
  readonly oneOf?: ReadonlyArray<JsonSchema>
  readonly items?: JsonSchema
  readonly properties?: Record<string, JsonSchema>
  readonly additionalProperties?: JsonSchema | boolean
  readonly required?: ReadonlyArray<string>
}

interface Body {
  readonly content?: Record<string, { readonly schema?: JsonSchema }>
}

interface Operation {
  readonly parameters?: ReadonlyArray<{ name: string; in: string; required?: boolean; schema: JsonSchema }>
  readonly requestBody?: Body
  readonly responses: Record<string, Body>
}

export interface OpenApi {
  readonly paths: Record<string, Record<string, Operation>>
  readonly components: { readonly schemas: Record<string, JsonSchema> }
}

/** Tells the alternatives of a union apart by their tag, or else by what they require. */
const labelOf = ({ properties = {}, required = [] }: JsonSchema): string =>
  required.length === 0 ? "" : `(${properties["_tag"]?.enum?.[0] ?? required.toSorted().join()})`

export function* describedBy({ components, paths }: OpenApi): Generator<string> {
  const resolve = (schema: JsonSchema) => schema.$ref ? components.schemas[schema.$ref.split("/").at(-1)!]! : schema
  function* factsOf(
    subject: string,
    given: JsonSchema,
    isSent: boolean,
    above: Array<JsonSchema> = [],
  ): Generator<string> {
    const schema = resolve(given)
    if (above.includes(schema) || "not" in schema) return
    const inner = (suffix: string, part: JsonSchema) => factsOf(subject + suffix, part, isSent, [...above, schema])
    const { additionalProperties: rest, anyOf, oneOf, items, properties = {}, required = [], type = "anything" } =
      schema
    const alternatives = (anyOf ?? oneOf)?.map(resolve)
    if (alternatives !== undefined) {
      const isMixed = alternatives.filter(({ type }) => type === "object").length > 1
      for (const one of alternatives) yield* inner(isMixed ? labelOf(one) : "", one)
      return
    }
    const values = schema.enum?.map((value) => JSON.stringify(value)) ?? [type === "string" ? "any text" : type]
    for (const value of values) yield `${subject} ${isSent ? "takes" : "may be"} ${value}`
    if (items) yield* inner("[]", items)
    if (typeof rest === "object") yield* inner(".*", rest)
    for (const [name, property] of Object.entries(properties)) {
      if (!isSent) yield `${subject} ${required.includes(name) ? "always has" : "has"} ${name}`
      else if (required.includes(name)) yield `${subject} needs ${name}`
      yield* inner(`.${name}`, property)
    }
  }
  function* inBody(subject: string, { content = {} }: Body, isSent: boolean): Generator<string> {
    for (const [type, { schema = {} }] of Object.entries(content)) {
      yield `${subject} is ${type}`
      yield* factsOf(subject, schema, isSent)
    }
  }
  for (const [path, operations] of Object.entries(paths)) {
    for (const [method, { parameters = [], requestBody = {}, responses }] of Object.entries(operations)) {
      const route = `${method.toUpperCase()} ${path}`
      yield route
      for (const { in: where, name, required, schema } of parameters.filter((one) => one.in !== "path")) {
        if (required) yield `${route} needs ${where}.${name}`
        yield* factsOf(`${route} ${where}.${name}`, schema, true)
      }
      yield* inBody(`${route} body`, requestBody, true)
      for (const [status, body] of Object.entries(responses).filter(([status]) => status < "300")) {
        yield `${route} answers ${status}`
        yield* inBody(`${route} ${status}`, body, false)
      }
    }
  }
}
