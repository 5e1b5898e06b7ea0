/**
 * Large amounts in flags and settings.
 *
 * @module
 */
import { Schema, SchemaTransformation } from "effect"

const units = ["Ki", "Mi", "Gi"]

const read = (text: string): number => {
  const [, digits = text, unit] = /^(\d+) ?([KMG]i)$/.exec(text) ?? []
  return Number(digits) * 1024 ** (unit === undefined ? 0 : 1 + units.indexOf(unit))
}

/** A whole number above 0, which may end in Ki, Mi or Gi. */
export const Amount: Schema.Codec<number, string> = Schema.String
  .check(
    Schema.makeFilter((text: string) =>
      Number.isSafeInteger(read(text)) && read(text) > 0
        ? undefined
        : `"${text}" is not an amount; write a whole number above 0, such as 1000000 or 512Mi`
    ),
  )
  .pipe(Schema.decodeTo(Schema.Int, SchemaTransformation.transform({ decode: read, encode: String })))
