/**
 * Reads a value for the key-value store from a file or from standard input.
 *
 * @module
 */
import { Buffer, isUtf8 } from "node:buffer"
import { Effect, FileSystem, Schema, Stdio, Stream } from "effect"
import { problemOf } from "../internal/files.ts"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"

const UnusableValueBase: TaggedErrorClass<UnusableValue, "UnusableValue", {
  readonly file: Schema.String
  readonly problem: Schema.String
}> = Schema.TaggedError<UnusableValue>()("UnusableValue", { file: Schema.String, problem: Schema.String })

/** A file cannot be read, or its contents cannot be a value. */
export class UnusableValue extends UnusableValueBase {
  override get message(): string {
    return `${this.file === "-" ? "standard input" : `the file ${this.file}`} ${this.problem}`
  }
}

/** No call is longer. The input may have no end. */
const mostBytes = 2 ** 20

/** The text of a file exactly as it is, or that of standard input for "-". */
export const readValue: (file: string) => Effect.Effect<string, UnusableValue, FileSystem.FileSystem | Stdio.Stdio> =
  Effect.fnUntraced(function* (file) {
    const refused = (problem: string) => new UnusableValue({ file, problem })
    const input = file === "-" ? (yield* Stdio.Stdio).stdin : (yield* FileSystem.FileSystem).stream(file)
    let length = 0
    const bytes = Buffer.concat(
      yield* input.pipe(
        Stream.takeUntil((chunk) => (length += chunk.length) > mostBytes),
        Stream.mapError((error) => refused(`cannot be read: ${problemOf(error)}`)),
        Stream.runCollect,
      ),
    )
    if (length > mostBytes) {
      return yield* refused("has more than the 1 MiB that one call allows: store large data elsewhere")
    }
    if (!isUtf8(bytes)) return yield* refused("is not text in UTF-8: encode it, for example as base64")
    return bytes.toString()
  })
