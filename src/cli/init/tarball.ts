/**
 * Gives a new project the Synod that runs the command, as a tarball, since the package is in no registry.
 *
 * @module
 */
import { existsSync } from "node:fs"
import { join, posix } from "node:path"
import { fileURLToPath } from "node:url"
import { gzipSync } from "node:zlib"
import { Console, Effect, FileSystem, Stream } from "effect"
import * as Tar from "effect/encoding/Tar"
import type { PlatformError } from "effect/PlatformError"
import { ChildProcess, type ChildProcessSpawner } from "effect/process"
import { problemOf } from "../../internal/files.ts"
import { release } from "../../serve/version.ts"
import { type CommandFailed, failure } from "../failure.ts"

/** The name of its file. */
export const name = `synod-synod-${release}.tgz`

/** The package runs from `dist/src`, and a clone from `src`. */
export const isBuilt: boolean = import.meta.url.endsWith(".js")

/** The directory of the package or the clone. */
export const root: string = fileURLToPath(new URL(isBuilt ? "../../../.." : "../../..", import.meta.url))

/** The files below a directory of the package, as entries of its tarball. */
const entriesIn: (directory: string) => Effect.Effect<ReadonlyArray<Tar.Entry>, PlatformError, FileSystem.FileSystem> =
  Effect.fnUntraced(function* (directory) {
    const files = yield* FileSystem.FileSystem
    const entries: Array<Tar.Entry> = []
    for (const name of (yield* files.readDirectory(join(root, directory))).toSorted()) {
      if (name === "node_modules") continue
      const path = posix.join(directory, name)
      const { mode, type } = yield* files.stat(join(root, path))
      if (type === "Directory") entries.push(...yield* entriesIn(path))
      else entries.push(Tar.file(`package/${path}`, yield* files.readFile(join(root, path)), { mode: mode & 0o755 }))
    }
    return entries
  })

/** Packs the installed package again. */
const packAgain = Stream.fromIterableEffect(entriesIn(".")).pipe(
  Stream.pipeThroughChannel(Tar.encode()),
  Stream.catchTag("TarError", (error) => Stream.die(error)),
  Stream.mkUint8Array,
  Effect.map((archive) => gzipSync(archive)),
)

const notBuilt = (problem: string): CommandFailed =>
  failure(
    `cannot build Synod's tarball: ${problem}. Run init from a tarball instead: docs/installing.md#make-the-tarball`,
  )

const build = Effect.gen(function* () {
  if (!existsSync(join(root, "build.js"))) return yield* notBuilt("this installation is no clone")
  const files = yield* FileSystem.FileSystem
  const directory = yield* files.makeTempDirectoryScoped()
  yield* Console.error("Building Synod's tarball with npm. That takes about a minute.")
  const npm = yield* ChildProcess.make("npm", ["pack", "--loglevel=error", "--pack-destination", directory], {
    cwd: root,
    stdin: "ignore",
    stdout: "ignore",
    stderr: "inherit",
  }).pipe(Effect.mapError((error) => notBuilt(`cannot run npm: ${problemOf(error)}`)))
  const code = yield* npm.exitCode
  if (code !== 0) return yield* notBuilt(`"npm pack" has ended with code ${code}`)
  return yield* files.readFile(join(directory, name))
}).pipe(Effect.scoped)

/** The bytes of the tarball. */
export const make: Effect.Effect<
  Uint8Array,
  CommandFailed | PlatformError,
  FileSystem.FileSystem | ChildProcessSpawner.ChildProcessSpawner
> = isBuilt ? packAgain : build
