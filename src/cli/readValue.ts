/**
 * Reads a value for the key-value store from a file or from standard input.
 *
 * @module
 */
import { Buffer, isUtf8 } from "node:buffer"
import { createReadStream } from "node:fs"
import { Effect, FileSystem, Schema, Stdio, Stream } from "effect"
import { problemOf } from "../internal/files.ts"
import { messageOf } from "../internal/messageOf.ts"

/** A file cannot be read, or its contents cannot be a value. */
export class UnusableValue extends Schema.TaggedError<UnusableValue>()("UnusableValue", {
  file: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `${this.file === "-" ? "standard input" : `the file ${this.file}`} ${this.problem}`
  }
}

/** No call is longer. The input may have no end. */
const mostBytes = 2 ** 20

/** The bytes of a file. `FileSystem.stream` reads at positions, which a pipe does not have. */
const bytesOf = (file: string): Stream.Stream<Uint8Array, string> =>
  Stream.suspend(() => Stream.fromAsyncIterable<Uint8Array, string>(createReadStream(file), messageOf))

/** The text of a file exactly as it is, or that of standard input for "-". */
export const readValue: (file: string) => Effect.Effect<string, UnusableValue, FileSystem.FileSystem | Stdio.Stdio> =
  Effect.fnUntraced(function* (file) {
    const refused = (problem: string) => new UnusableValue({ file, problem })
    const unreadable = (problem: string) => refused(`cannot be read: ${problem}`)
    const { stat } = yield* FileSystem.FileSystem
    const { type } = file === "-"
      ? { type: "FIFO" }
      : yield* Effect.mapError(stat(file), (error) => unreadable(problemOf(error)))
    if (type === "Directory") return yield* unreadable("it is a directory")
    const input = file === "-" ? Stream.mapError((yield* Stdio.Stdio).stdin, problemOf) : bytesOf(file)
    let length = 0
    const bytes = Buffer.concat(
      yield* input.pipe(
        Stream.takeUntil((chunk) => (length += chunk.length) > mostBytes),
        Stream.mapError(unreadable),
        Stream.runCollect,
      ),
    )
    if (length > mostBytes) {
      return yield* refused("has more than the 1 MiB that one call allows: store large data elsewhere")
    }
    // The command that writes to the pipe has probably failed.
    if (length === 0 && type !== "File") {
      return yield* refused(`is empty. To write an empty value, give "" as the value`)
    }
    // ASCII in UTF-16 is valid UTF-8, with a zero byte for each character.
    if (!isUtf8(bytes) || bytes.includes(0)) {
      return yield* refused("is not text in UTF-8. Save text as UTF-8, and encode other data, for example as base64")
    }
    return bytes.toString()
  })
