/**
 * Notices edits of a program's files. It polls them, which sees every way of saving, also behind a symbolic link or on a
 * shared volume.
 *
 * @module
 */
import { existsSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { codeOf } from "../../internal/codeOf.ts"

/** A stamp for each file, by its path. It changes whenever the file does. */
export type Stamps = ReadonlyMap<string, string>

const absent = "absent"

/** A file may vanish at any time, belong to another user, or be a link to itself. */
const isOutOfReach = (cause: unknown): boolean => ["ENOENT", "ENOTDIR", "EACCES", "ELOOP"].includes(codeOf(cause))

const orElse = <A>(read: () => A, otherwise: A): A => {
  try {
    return read()
  } catch (cause) {
    if (isOutOfReach(cause)) return otherwise
    throw cause
  }
}

const stampOf = (file: string): string =>
  orElse(() => {
    const { ino, mtimeMs, size } = statSync(file)
    return `${ino} ${size} ${mtimeMs}`
  }, absent)

/** The present stamps of these files. */
export const stampsOf = (files: Iterable<string>): Stamps => new Map(Array.from(files, (file) => [file, stampOf(file)]))

const isSource = (name: string): boolean => /\.([cm]?[jt]sx?|jsonc?)$/.test(name)

/** Lists the scripts and JSON files below a directory. It follows links, and leaves out packages and the disks of nodes. */
export function* sourcesIn(directory: string, seen: Set<string> = new Set()): Generator<string> {
  const stamp = stampOf(directory)
  if (seen.has(stamp) || existsSync(join(directory, "synod.db"))) return
  seen.add(stamp)
  for (const entry of orElse(() => readdirSync(directory, { withFileTypes: true }), [])) {
    if (entry.name.startsWith(".") || entry.name === "node_modules") continue
    const path = join(directory, entry.name)
    if (!entry.isDirectory() && isSource(entry.name)) yield path
    else if (!entry.isFile()) yield* sourcesIn(path, seen)
  }
}

/** Where to look for an edit. */
export interface Search {
  /** The files that count now. */
  readonly files: () => Iterable<string>
  /** The stamps from before the program started. A file that has none gets one when it first counts. */
  readonly stamps: Stamps
}

/** Waits until files differ from their stamps, and returns them. */
export const nextEdit: (search: Search) => Effect.Effect<ReadonlyArray<string>> = Effect.fnUntraced(function* (search) {
  const before = new Map(search.stamps)
  while (true) {
    const now = stampsOf(search.files())
    for (const [file, stamp] of now) if (!before.has(file)) before.set(file, stamp)
    const edited = [...now.keys()].filter((file) => now.get(file) !== before.get(file))
    // One save may take several steps.
    yield* Effect.sleep(edited.length > 0 ? "30 millis" : "150 millis")
    if (edited.length > 0) return edited
  }
})

/** Waits until a source file below the directory differs from its stamp, is new or is gone. Returns those files. */
export const nextEditIn: (directory: string, before: Stamps) => Effect.Effect<ReadonlyArray<string>> = Effect
  .fnUntraced(function* (directory, before) {
    while (true) {
      yield* Effect.sleep("500 millis")
      const now = stampsOf([...before.keys(), ...sourcesIn(directory)])
      const edited = [...now.keys()].filter((file) => now.get(file) !== before.get(file))
      if (edited.length > 0) return edited
    }
  })
