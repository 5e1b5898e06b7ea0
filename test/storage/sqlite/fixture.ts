/** Temporary directories for tests, removed when the scope ends. */
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, type Scope } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import type { Write } from "../../../src/storage/mod.ts"
import { open, type Options } from "../../../src/storage/sqlite/Directory.ts"
import { filesOf, segmentOf, segmentsIn } from "../../../src/storage/sqlite/files.ts"
import { serve } from "../../../src/storage/sqlite/serve.ts"

export const temporaryDirectory: Effect.Effect<string, never, Scope.Scope> = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-"))),
  (path) => Effect.sync(() => rmSync(path, { recursive: true })),
)

/** The options of the node under test. */
export const optionsFor = (directory: string, start: Options["start"] = "existing"): Options => ({
  directory,
  cluster: "test",
  node: NodeId.make("a"),
  start,
})

/** Copies the files as they are now to another directory, as a crash would leave them. */
export const copyFiles = (from: string, to: string): void => {
  mkdirSync(to, { recursive: true })
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    if (entry.isFile()) copyFileSync(`${from}/${entry.name}`, `${to}/${entry.name}`)
  }
}

/** The paths of the journal's files. */
export const journalIn = (directory: string) =>
  segmentsIn(filesOf(directory)).map((segment) => segmentOf(filesOf(directory), segment))

/** Changes a text wherever the journal has it. */
export const alter = (directory: string, from: string, to: string): void => {
  for (const path of journalIn(directory)) {
    writeFileSync(path, readFileSync(path, "latin1").replaceAll(from, to), "latin1")
  }
}

/** Opens a directory, uses it at once and closes it. */
export const using = <A>(options: Options, use: (opened: Opened) => A): A => {
  const directory = open(options)
  try {
    return use({ ...directory, ...serve(directory) })
  } finally {
    directory.close()
  }
}

/** Opens a directory for as long as the scope lasts. */
export const opening = (options: Options): Effect.Effect<Opened, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => open(options)),
    ({ close }) => Effect.sync(close),
  ).pipe(Effect.map((directory) => ({ ...directory, ...serve(directory) })))

export type Opened = ReturnType<typeof open> & ReturnType<typeof serve>

/** Makes each step durable by its own sync. */
export const syncEach = ({ marker, records }: Opened, steps: ReadonlyArray<ReadonlyArray<Write>>): void => {
  for (const step of steps) {
    records.sync(step)
    marker.write(records.syncs)
  }
}
