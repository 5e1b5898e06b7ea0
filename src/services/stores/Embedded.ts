/**
 * JSON inside the JSON of a call or an answer.
 *
 * @module
 */
import { Schema, SchemaTransformation } from "effect"
import { isWithin, maxDepth } from "../../replicated/wire/Depth.ts"

/** Leaves room for the levels of the payload around the value. */
const mostLevels = maxDepth - 8

/**
 * A JSON text that travels as the value which it spells, so that it is not escaped a second time. Rows keep the text, which
 * takes less memory than the value. A value that nests too deeply for a call travels as text.
 */
export const Embedded: Schema.Codec<string, string | readonly [Schema.Json]> = Schema.Union([
  Schema.Tuple([Schema.Json]),
  Schema.String,
]).pipe(Schema.decodeTo(
  Schema.String,
  SchemaTransformation.transform<string, string | readonly [Schema.Json]>({
    decode: (sent) => typeof sent === "string" ? sent : JSON.stringify(sent[0]),
    encode: (text) => {
      const value: Schema.Json = JSON.parse(text)
      return isWithin(value, mostLevels) ? [value] : text
    },
  }),
))
