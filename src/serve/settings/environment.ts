/**
 * Refuses environment variables that are not in UTF-8. Deno 2.9.6 drops them silently, so a node could serve clients
 * without the token that it was given.
 *
 * @module
 */
import { Effect, FileSystem, Schema } from "effect"
import { isUtf8 } from "node:buffer"

/** A variable of this program is not in UTF-8. */
export class NotUtf8 extends Schema.TaggedError<NotUtf8>()("NotUtf8", { variable: Schema.String }) {
  override get message(): string {
    return `the environment variable ${this.variable} is not in UTF-8 but in another encoding, perhaps Windows-1252: ` +
      "save the file that sets it as UTF-8"
  }
}

/** Linux shows the raw variables here, each followed by a zero byte (proc(5)). Other systems have no such file. */
const raw = "/proc/self/environ"

/** The first of this program's variables that is not UTF-8. */
export const garbledIn = (environ: Uint8Array): string | undefined => {
  for (let from = 0; from < environ.length;) {
    const end = environ.indexOf(0, from)
    const entry = environ.subarray(from, end < 0 ? undefined : end)
    const [name = ""] = new TextDecoder().decode(entry).split("=")
    if (name.startsWith("SYNOD_") && !isUtf8(entry)) return name
    from += entry.length + 1
  }
}

/** Fails if a variable of this program is not UTF-8. */
export const checkEnvironment: Effect.Effect<void, NotUtf8, FileSystem.FileSystem> = Effect.gen(function* () {
  const { readFile } = yield* FileSystem.FileSystem
  const variable = garbledIn(yield* Effect.orElseSucceed(readFile(raw), () => new Uint8Array()))
  if (variable !== undefined) return yield* new NotUtf8({ variable })
})
