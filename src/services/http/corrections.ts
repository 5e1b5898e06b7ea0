/**
 * Corrects the description of an operation where Effect knows only texts: in its parameters, and in the data of its events.
 *
 * @module
 */
import { type JsonSchema, Schema } from "effect"

type Described = JsonSchema.JsonSchema

const json = "application/json"
const eventStream = "text/event-stream"

/** The Schemas of a key's fields, by their names in the path. */
type Fields = Readonly<Record<string, Schema.Top>>

/** A field that is a number or a boolean. JSON has texts for "NaN" and the infinities, which no path takes. */
const plainSchemaOf = (field: Schema.Top): Described | undefined => {
  const { definitions, schema } = Schema.toJsonSchemaDocument(field)
  const alternativesOf = (one: Described): ReadonlyArray<Described> => {
    const { $ref, anyOf, ...rest } = one
    if (typeof $ref === "string") return alternativesOf({ ...definitions[$ref.replace(/.*\//, "")], ...rest })
    if (Array.isArray(anyOf)) return anyOf.flatMap((member) => alternativesOf({ ...rest, ...member }))
    return one["type"] === "string" ? [] : [one]
  }
  const alternatives = alternativesOf(schema)
  return alternatives.length > 1 ? { anyOf: alternatives } : alternatives[0]
}

const corrected = (parameter: Described, fields: Fields): Described => {
  const { schema, ...rest } = parameter
  if (parameter["in"] === "query") return { ...rest, content: { [json]: { schema } } }
  const field = fields[String(parameter["name"])]
  return { ...rest, schema: (field && plainSchemaOf(field)) ?? schema }
}

/** Gives the fields of a key their own types, and the parameter `payload` that of its JSON. */
export const withParameters = (operation: Described, fields: Fields = {}): Described => ({
  ...operation,
  parameters: Object(operation["parameters"]).map((parameter: Described) => corrected(parameter, fields)),
})

const withTextData = (event: Described): Described => {
  const { data, ...others } = Object(event["properties"])
  if (data === undefined || data.contentMediaType === json) return event
  const text = { type: "string", contentMediaType: json, contentSchema: data }
  return { ...event, properties: { ...others, data: text } }
}

/** The data of an event is a text. This makes the Schema that it was declared with that of the JSON in the text. */
export const withEventData = (operation: Described): Described => {
  const responses = Object(operation["responses"])
  const stream = responses[200].content[eventStream]
  const schema = { ...stream.schema, anyOf: stream.schema.anyOf.map(withTextData) }
  return {
    ...operation,
    responses: { ...responses, 200: { ...responses[200], content: { [eventStream]: { ...stream, schema } } } },
  }
}
