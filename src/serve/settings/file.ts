/**
 * The settings file, in TOML.
 *
 * Its errors name the line and never quote it, since a line may hold a secret.
 *
 * @module
 */
import { Effect, type FileSystem, Result, Schema } from "effect"
import * as Toml from "effect/encoding/Toml"
import { problemOf } from "../../internal/files.ts"
import { settings } from "./settings.ts"
import { lineAt, notUtf8, oddCharacterIn, readText, type Text } from "../../internal/text.ts"

/** The settings file cannot be read, is not TOML, or contains anything but settings with one value each. */
export class InvalidFile extends Schema.TaggedError<InvalidFile>()("InvalidFile", {
  file: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `the settings file ${this.file}: ${this.problem}`
  }
}

/** Explains a line that is not TOML, with the cure. `message` is the parser's, which may quote the line. */
const problemWithLine = (line: string, message: string): string => {
  if (message.startsWith("Cannot redefine")) return "repeats a setting of an earlier line: remove one of the two"
  const quote = /[\u2018-\u201F]/.exec(line)?.[0]
  if (quote !== undefined) return `has a curly quote (${quote}): type a straight one (")`
  const odd = oddCharacterIn(line.replaceAll("\t", " "))
  if (odd !== undefined) return `has ${odd}: replace it by an ordinary space, or remove it`
  return `is not TOML: write one setting per line, with text in quotes, such as node = "a"`
}

const problemWithToml = ({ garbledLine, text }: Text, message: string): string => {
  const [, found] = / at line (\d+), column \d+$/.exec(message) ?? []
  const line = Number(found)
  if (line === garbledLine) return notUtf8(line)
  return `line ${line} ${problemWithLine(text.split("\n")[line - 1] ?? "", message)}`
}

/** Reads the settings in the file, by name. */
export const readSettings: (
  file: string,
) => Effect.Effect<{ readonly [name: string]: unknown }, InvalidFile, FileSystem.FileSystem> = Effect.fnUntraced(
  function* (file) {
    const invalid = (problem: string) => new InvalidFile({ file, problem })
    const read = yield* Effect.mapError(readText(file), (error) => invalid(problemOf(error)))
    const { garbledLine, text } = read
    const parsed = Toml.parse(text)
    if (Result.isFailure(parsed)) return yield* invalid(problemWithToml(read, parsed.failure.message))
    const given = parsed.success
    if (garbledLine !== undefined && JSON.stringify(given).includes("\uFFFD")) {
      return yield* invalid(notUtf8(garbledLine))
    }
    const lineOf = (key: string) => `line ${lineAt(text, text.indexOf(key))}`
    const stranger = Object.keys(given).find((key) => !Object.hasOwn(settings, key))
    if (stranger !== undefined) {
      const known = Object.keys(settings).join(", ")
      return yield* invalid(`${lineOf(stranger)} is not a setting; the settings are ${known}`)
    }
    // Effect would read these as settings that are not given.
    const composed = Object.keys(given).find((key) => typeof given[key] === "object")
    if (composed !== undefined) {
      return yield* invalid(
        `${lineOf(composed)}: "${composed}" must have a single value: write it as one text, in quotes`,
      )
    }
    return given
  },
)
