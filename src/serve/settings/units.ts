/**
 * Durations and large amounts in flags and settings.
 *
 * @module
 */
import { Duration, Option, Schema, SchemaTransformation } from "effect"

const parseDuration = Schema.decodeUnknownOption(Schema.DurationFromString)

/** How to write a duration. */
export const durations = `a number above 0 and a unit (ms, s, m, h or d), such as 500ms or "10 seconds"`

const longUnits = new Map(Object.entries({ ms: "millis", s: "seconds", m: "minutes", h: "hours", d: "days" }))

/** Writes the unit as Effect reads it. */
const spelledOut = (text: string): string =>
  text.replace(/(?<=\d) ?([a-z]+)$/, (_, unit: string) => ` ${longUnits.get(unit) ?? unit}`)

/** A number above 0 and a unit, such as "500ms" or "10 seconds". */
export const DurationInWords: Schema.Codec<Duration.Duration, string> = Schema.String
  .check(
    Schema.makeFilter((text: string) =>
      Option.exists(parseDuration(spelledOut(text)), Duration.isGreaterThan(Duration.zero))
        ? undefined
        : `"${text}" is not a duration; write ${durations}`
    ),
  )
  .pipe(
    Schema.decodeTo(Schema.DurationFromString, SchemaTransformation.transform({ decode: spelledOut, encode: String })),
  )

const units = ["Ki", "Mi", "Gi"]

const parseAmount = (text: string): number => {
  const [, digits = text, unit] = /^(\d+) ?([KMG]i)$/.exec(text) ?? []
  return Number(digits) * 1024 ** (unit === undefined ? 0 : 1 + units.indexOf(unit))
}

/** A whole number above 0, which may end in Ki, Mi or Gi. */
export const Amount: Schema.Codec<number, string> = Schema.String
  .check(
    Schema.makeFilter((text: string) =>
      Number.isSafeInteger(parseAmount(text)) && parseAmount(text) > 0
        ? undefined
        : `"${text}" is not an amount; write a whole number above 0, such as 1000000 or 512Mi`
    ),
  )
  .pipe(Schema.decodeTo(Schema.Int, SchemaTransformation.transform({ decode: parseAmount, encode: String })))
