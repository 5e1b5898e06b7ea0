/**
 * Notices edits of a program's files. Editors save in many ways, so an event only prompts a look at the files.
 *
 * @module
 */
import { existsSync, readdirSync, statSync, watch } from "node:fs"
import { dirname, join } from "node:path"
import { Effect, Latch } from "effect"
import { codeOf } from "../../internal/codeOf.ts"
import { problemOf } from "../../internal/files.ts"
import { type CommandFailed, failure } from "../failure.ts"

/** A stamp for each source file, by its path. It changes whenever the file does. */
export type Stamps = ReadonlyMap<string, string>

/** The system refuses to watch the files. */
const notWatched = (root: string) => (cause: unknown): CommandFailed => {
  const problem = codeOf(cause) === "ENOSPC" ? "the system allows no more watches" : problemOf(cause)
  const cure = "Give the program a directory of its own, with a deno.json or package.json"
  return failure(`cannot watch "${root}": ${problem}. ${cure}`)
}

const isProject = (directory: string): boolean =>
  ["deno.json", "deno.jsonc", "package.json"].some((name) => existsSync(join(directory, name)))

/** The nearest project around a program, or else the program's directory. */
export const projectOf = (program: string): string => {
  for (let at = dirname(program); at !== dirname(at); at = dirname(at)) if (isProject(at)) return at
  return dirname(program)
}

const isSource = (name: string): boolean => /\.([cm]?[jt]sx?|jsonc?)$/.test(name)

/** Lists the source files. It calls `enter` before it reads a directory, and leaves out the disks of nodes. */
function* stampsIn(directory: string, enter: (directory: string) => void): Generator<readonly [string, string]> {
  try {
    if (existsSync(join(directory, "synod.db"))) return
    enter(directory)
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      if (entry.name.startsWith(".") || entry.name === "node_modules") continue
      const path = join(directory, entry.name)
      if (entry.isDirectory()) yield* stampsIn(path, enter)
      const found = isSource(entry.name) ? statSync(path, { throwIfNoEntry: false }) : undefined
      if (found?.isFile()) yield [path, `${found.ino} ${found.size} ${found.mtimeMs}`]
    }
  } catch (cause) {
    // A directory may vanish meanwhile, or belong to another user.
    if (!["ENOENT", "ENOTDIR", "EACCES"].includes(codeOf(cause))) throw cause
  }
}

/** Looks at the files. `prompted` waits for an event since then, while the scope lasts. */
const look = Effect.fnUntraced(function* (root: string) {
  const [latch, watchers] = [yield* Latch.make(), new Array<ReturnType<typeof watch>>()]
  yield* Effect.addFinalizer(() => Effect.sync(() => watchers.forEach((watcher) => watcher.close())))
  const onEvent = (type: string, name: string | null) =>
    (type === "rename" || isSource(name ?? "")) && latch.openUnsafe()
  const enter = (directory: string) => watchers.push(watch(directory, onEvent).on("error", () => latch.openUnsafe()))
  const stamps: Stamps = yield* Effect.try({ try: () => new Map(stampsIn(root, enter)), catch: notWatched(root) })
  return { stamps, prompted: latch.await }
})

/** The present stamps of a project. */
export const stampsOf = (root: string): Effect.Effect<Stamps, CommandFailed> =>
  Effect.scoped(Effect.map(look(root), ({ stamps }) => stamps))

/** Waits until a source file differs from its stamp, is new or is gone. Returns those files, and the new stamps. */
export const nextEdit = Effect.fnUntraced(function* (root: string, before: Stamps) {
  while (true) {
    const edit = yield* Effect.scoped(Effect.flatMap(look(root), ({ prompted, stamps }) => {
      const files = [...new Set([...before.keys(), ...stamps.keys()])].filter((at) => before.get(at) !== stamps.get(at))
      return files.length > 0 ? Effect.succeed({ files, stamps }) : Effect.as(prompted, undefined)
    }))
    if (edit !== undefined) return edit
    // One save may take several steps.
    yield* Effect.sleep("30 millis")
  }
})
