/**
 * Puts a new backup in the place of a file, completely or not at all.
 *
 * @module
 */
import { Effect, FileSystem, Option, Path, type PlatformError, Predicate } from "effect"
import { NotWritten, problemOf } from "../../internal/files.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as Identity from "../../model/Identity.ts"
import { magic } from "../../serve/backup/format.ts"
import { Reader, startsLikeBackup } from "../../serve/backup/Reader.ts"

const isFull = ({ reason: { cause } }: PlatformError.PlatformError): boolean =>
  Predicate.hasProperty(cause, "code") && (cause.code === "ENOSPC" || cause.code === "EDQUOT")

const explain = (error: PlatformError.PlatformError): string => {
  if (isFull(error)) return "its disk is full"
  return error.reason._tag === "Unknown" ? messageOf(error.reason.cause) : problemOf(error)
}

const notWritten = (file: string) => (error: PlatformError.PlatformError) =>
  new NotWritten({ file, problem: explain(error) })

/** The path to replace: that of the file, or of the file that it links to. Refuses anything but an earlier backup. */
export const targetOf = Effect.fnUntraced(
  function* (file: string) {
    const files = yield* FileSystem.FileSystem
    const { dirname } = yield* Path.Path
    const refuse = (problem: string) => new NotWritten({ file, problem })
    if (!(yield* files.exists(file))) {
      if (file.endsWith("/")) return yield* refuse("it is not the name of a file")
      yield* files.access(dirname(file), { writable: true })
      return file
    }
    const { type } = yield* files.stat(file)
    if (type !== "File") return yield* refuse(type === "Directory" ? "it is a directory" : "it is not a regular file")
    const start = yield* (yield* files.open(file)).readAlloc(magic.length)
    if (!Option.isNone(start) && !startsLikeBackup(start.value)) return yield* refuse("it exists, and is not a backup")
    return yield* files.realPath(file)
  },
  Effect.scoped,
  (effect, file) => Effect.catchTag(effect, "PlatformError", notWritten(file)),
)

/** More than the first line of any backup. */
const headerBytes = 4096

/** Refuses to replace the backup of another cluster, which may be the only one. */
export const checkSameCluster = Effect.fnUntraced(
  function* (target: string, cluster: Identity.Identity) {
    const files = yield* FileSystem.FileSystem
    if (!(yield* files.exists(target))) return
    const start = yield* (yield* files.open(target)).readAlloc(headerBytes)
    const reader = new Reader()
    // A backup whose first line is damaged is of no use to any cluster.
    if (Option.isSome(start)) yield* Effect.ignore(reader.push(start.value))
    const earlier = reader.header?.cluster
    if (earlier === undefined || Identity.mayBeSame(earlier, cluster)) return
    const problem = `it holds a backup of ${Identity.describe(earlier)}, and this one is of ${
      Identity.describe(cluster)
    }`
    return yield* new NotWritten({ file: target, problem })
  },
  Effect.scoped,
  (effect, target) => Effect.catchTag(effect, "PlatformError", notWritten(target)),
)

/** Appends bytes to the new file. */
export type Append = (bytes: Uint8Array) => Effect.Effect<void, NotWritten>

/**
 * Lets `fill` write a temporary file beside the target, which only its owner can read. If that succeeds, the file is
 * synced and takes the target's name. Otherwise it is removed, also after an interruption.
 */
export const replace = <A, E, R>(
  target: string,
  fill: (append: Append) => Effect.Effect<A, E, R>,
): Effect.Effect<A, E | NotWritten, R | FileSystem.FileSystem | Path.Path> =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const { dirname, join } = yield* Path.Path
    const explained = Effect.mapError(notWritten(target))
    const temporary = join(dirname(target), `synod-${crypto.randomUUID().slice(0, 8)}.partial`)
    const file = yield* Effect.acquireRelease(
      explained(files.open(temporary, { flag: "wx", mode: 0o600 })),
      () => Effect.orDie(files.remove(temporary, { force: true })),
    )
    const result = yield* fill((bytes) => explained(file.writeAll(bytes)))
    yield* explained(file.sync)
    yield* explained(files.rename(temporary, target))
    // The new name survives a crash only once the directory is synced.
    yield* explained(Effect.flatMap(files.open(dirname(target)), (directory) => directory.sync))
    return result
  }).pipe(Effect.scoped)
