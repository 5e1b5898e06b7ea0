/**
 * Writes a new project, which uses the very Synod that runs the command.
 *
 * @module
 */
import { basename, join, relative, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { Console, Effect, FileSystem, Schema } from "effect"
import { problemOf } from "../internal/files.ts"
import * as Process from "../internal/process/Process.ts"
import { escape } from "./output.ts"
import { tarball, withClone, withTarball } from "./starter.ts"

/** The project cannot be written. */
export class NoProject extends Schema.TaggedError<NoProject>()("NoProject", {
  directory: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `cannot write a project to "${this.directory}": ${this.problem}`
  }
}

/** The package runs from `dist/src`, and a clone from `src`. */
const isBuilt = import.meta.url.endsWith(".js")
const root = fileURLToPath(new URL(isBuilt ? "../../.." : "../..", import.meta.url))

/** Packs the installed package again. It packs a copy, because npm skips the hard links that pnpm installs. */
const pack = Effect.fnUntraced(function* () {
  const files = yield* FileSystem.FileSystem
  const scratch = yield* files.makeTempDirectoryScoped()
  for (const name of yield* files.readDirectory(root)) {
    if (name !== "node_modules") yield* files.copy(join(root, name), join(scratch, "package", name))
  }
  yield* Process.output({ command: "tar", args: ["czf", join(scratch, tarball), "-C", scratch, "package"] })
  return yield* files.readFile(join(scratch, tarball))
}, Effect.scoped)

/** A name that npm takes. */
const nameOf = (directory: string): string =>
  basename(resolve(directory)).toLowerCase().match(/[a-z0-9]+/g)?.join("-") ?? "service"

const write = Effect.fnUntraced(function* (directory: string) {
  const files = yield* FileSystem.FileSystem
  const refuse = (problem: string) => new NoProject({ directory, problem })
  if (directory === "") return yield* refuse("name a directory, or . for this one")
  if (yield* files.exists(directory)) {
    if ((yield* files.stat(directory)).type !== "Directory") return yield* refuse("it is a file; choose another name")
    const [first] = (yield* files.readDirectory(directory)).toSorted()
    if (first !== undefined) {
      return yield* refuse(`it is not empty (it holds "${first}"); choose a new or an empty directory`)
    }
  }
  const packed = isBuilt ? yield* pack() : undefined
  const code = join(root, "examples", "starter")
  const sources = yield* files.readDirectory(code)
  yield* files.makeDirectory(directory, { recursive: true })
  const name = nameOf(directory)
  const starter = isBuilt ? withTarball(name) : withClone(name, relative(yield* files.realPath(directory), root))
  const add = (file: string, text: string) => files.writeFileString(join(directory, file), text, { flag: "wx" })
  for (const file of sources) yield* add(file, yield* files.readFileString(join(code, file)))
  for (const [file, text] of Object.entries(starter.files)) yield* add(file, text)
  if (packed !== undefined) yield* files.writeFile(join(directory, tarball), packed, { flag: "wx" })
  return starter.commands
})

/** Writes the project to a new or an empty directory, and prints what to do next. */
export const init = (directory: string): Effect.Effect<void, NoProject, FileSystem.FileSystem | Process.Spawner> =>
  write(directory).pipe(
    Effect.catchTags({
      PlatformError: (error) => new NoProject({ directory, problem: `${problemOf(error)}; choose another path` }),
      ProcessFailed: ({ message }) => new NoProject({ directory, problem: `it needs the program tar: ${message}` }),
    }),
    Effect.flatMap((commands) =>
      Console.log(
        `Wrote a project to ${escape(resolve(directory))}. In that directory, run:\n\n${commands.replace(/^/gm, "  ")}`,
      )
    ),
  )
