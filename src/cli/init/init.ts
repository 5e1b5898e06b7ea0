/**
 * Writes a new project, which uses the very Synod that runs the command. Its code comes from `examples`.
 *
 * @module
 */
import { basename, dirname, join, relative, resolve } from "node:path"
import { Console, Effect, FileSystem } from "effect"
import type { ChildProcessSpawner } from "effect/process"
import * as Durable from "../../internal/durable.ts"
import { escape } from "../../internal/escape.ts"
import { type NotWritten, problemOf, writing } from "../../internal/files.ts"
import { makeSecrets } from "../containers.ts"
import { type CommandFailed, failure } from "../failure.ts"
import { withClone, withTarball } from "./plain.ts"
import type { Project } from "./Project.ts"
import { withReact } from "./react.ts"
import * as Tarball from "./tarball.ts"

export type Template = "plain" | "react"

const noProject = (directory: string, problem: string): CommandFailed =>
  failure(`cannot write a project to "${directory}": ${problem}`)

/** A name that npm takes. */
const nameOf = (directory: string): string =>
  basename(resolve(directory)).toLowerCase().match(/[a-z0-9]+/g)?.join("-") ?? "service"

const requireEmpty = Effect.fnUntraced(function* (directory: string) {
  const files = yield* FileSystem.FileSystem
  const refuse = (problem: string) => noProject(directory, problem)
  if (directory === "") return yield* refuse("name a directory, or . for this one")
  if (!(yield* files.exists(directory))) return
  if ((yield* files.stat(directory)).type !== "Directory") return yield* refuse("it is a file; choose another name")
  const [first] = (yield* files.readDirectory(directory)).toSorted()
  if (first !== undefined) {
    return yield* refuse(`it is not empty (it holds "${first}"); choose a new or an empty directory`)
  }
})

/** `clone` is the path from the project to Synod. */
const projectOf = (template: Template, name: string, clone: string): Project => {
  if (template === "react") return withReact(name)
  return Tarball.isBuilt ? withTarball(name) : withClone(name, clone)
}

/** What running an example in a clone leaves behind. */
const leftOver = /^(dist|node_modules|\.)/

/** The texts of an example's files, by their paths in it. */
const codeOf = Effect.fnUntraced(function* (example: string) {
  const files = yield* FileSystem.FileSystem
  const directory = join(Tarball.root, "examples", example)
  const code: Record<string, string> = {}
  for (const name of yield* files.readDirectory(directory, { recursive: true })) {
    const path = join(directory, name)
    if (!leftOver.test(name) && (yield* files.stat(path)).type === "File") {
      code[name] = yield* files.readFileString(path)
    }
  }
  return code
})

const write = Effect.fnUntraced(function* (directory: string, template: Template) {
  const files = yield* FileSystem.FileSystem
  yield* requireEmpty(directory)
  yield* files.makeDirectory(directory, { recursive: true })
  const project = projectOf(template, nameOf(directory), relative(yield* files.realPath(directory), Tarball.root))
  // This may fail, so it comes first, and leaves the directory empty.
  if (project.hasTarball) yield* files.writeFile(join(directory, Tarball.name), yield* Tarball.make, { flag: "wx" })
  for (const [name, text] of Object.entries({ ...yield* codeOf(project.example), ...project.files })) {
    const path = join(directory, name)
    yield* files.makeDirectory(dirname(path), { recursive: true })
    yield* files.writeFileString(path, text, { flag: "wx" })
  }
  yield* writing(join(directory, ".env"), (path) => Durable.write(path, makeSecrets() + project.variables))
  return project.commands
})

/** Writes the project to a new or an empty directory, and prints what to do next. */
export const init = (
  directory: string,
  template: Template,
): Effect.Effect<void, CommandFailed | NotWritten, FileSystem.FileSystem | ChildProcessSpawner.ChildProcessSpawner> =>
  write(directory, template).pipe(
    Effect.catchTag("PlatformError", (error) => noProject(directory, `${problemOf(error)}; choose another path`)),
    Effect.flatMap((commands) =>
      Console.log(
        `Wrote a project to ${escape(resolve(directory))}. In that directory, run:\n\n${commands.replace(/^/gm, "  ")}`,
      )
    ),
  )
