/**
 * Keeps disks off network file systems, whose locks and syncs do not keep a node's promises.
 *
 * @module
 */
import { dirname, resolve } from "node:path"
import { Effect, FileSystem } from "effect"
import { InvalidSetting } from "../settings/load.ts"
import type { Settings } from "../settings/settings.ts"

/** Linux lists a device, a path and a type on each line, later mounts last (proc(5)). Other systems lack this file. */
const mounts = "/proc/self/mounts"

/** The type of the file system that a real path lies on, if it is NFS or SMB. */
const networkTypeAt = (path: string, table: string): string | undefined => {
  const unescaped = (text: string) => text.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(parseInt(code, 8)))
  const holding = Array.from(
    table.matchAll(/^\S+ (\S+) (\S+)/gm),
    ([, at = "", type = ""]) => ({ at: unescaped(at), type }),
  )
    .filter(({ at }) => `${path}/`.startsWith(at.endsWith("/") ? at : `${at}/`))
  const type = holding.toSorted((one, other) => one.at.length - other.at.length).at(-1)?.type
  return type !== undefined && /^(nfs4?|cifs|smb3)$/.test(type) ? type : undefined
}

/** The real path of a directory, or of its nearest parent that exists. */
const realPathOf = (path: string): Effect.Effect<string, never, FileSystem.FileSystem> =>
  Effect.catch(
    Effect.flatMap(FileSystem.FileSystem, ({ realPath }) => realPath(path)),
    () => dirname(path) === path ? Effect.succeed(path) : realPathOf(dirname(path)),
  )

/** Refuses to create a disk on a network file system. An existing disk opens, with a warning. */
export const checkLocal = Effect.fnUntraced(function* ({ directory, disk }: Pick<Settings, "directory" | "disk">) {
  const { readFileString } = yield* FileSystem.FileSystem
  const table = yield* Effect.orElseSucceed(readFileString(mounts), () => "")
  const type = networkTypeAt(yield* realPathOf(resolve(directory)), table)
  if (type === undefined) return
  const problem =
    `"${directory}" is on a network file system (${type}), which can lose acknowledged writes: use a local disk`
  yield* disk === "existing" ? Effect.logWarning(problem) : new InvalidSetting({ setting: "directory", problem })
})
