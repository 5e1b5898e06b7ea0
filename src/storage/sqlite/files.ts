/**
 * The files of a directory.
 *
 * @module
 */
import * as fs from "node:fs"
import { dirname } from "node:path"
import { codeOf } from "../../internal/codeOf.ts"
import { makeDirectory, sync } from "../../internal/durable.ts"

/** Where each file of a directory is. */
export interface Files {
  readonly directory: string
  /** Says which format the directory has. */
  readonly database: string
  /** Up to format 6: commits that are not in the database yet. */
  readonly writeAheadLog: string
  readonly marker: string
  /** The directory of the store of rows. */
  readonly rows: string
  /** Describes damage in that store. A start does not read all rows, and would not find it. */
  readonly damage: string
  /** The id of the process that uses the directory. */
  readonly user: string
  /** An empty database. The process that uses the directory keeps it locked. */
  readonly lock: string
  /** The database while it is being created. */
  readonly unfinished: string
  /** Written and removed to find out why the disk takes no writes. */
  readonly probe: string
}

export const filesOf = (directory: string): Files => ({
  directory,
  database: `${directory}/synod.db`,
  writeAheadLog: `${directory}/synod.db-wal`,
  marker: `${directory}/synced`,
  rows: `${directory}/rows`,
  damage: `${directory}/damaged`,
  user: `${directory}/lock`,
  lock: `${directory}/lock.db`,
  unfinished: `${directory}/unfinished.db`,
  probe: `${directory}/trial`,
})

/** The path of a segment of the journal. */
export const segmentOf = ({ directory }: Files, segment: number): string =>
  `${directory}/journal-${String(segment).padStart(10, "0")}`

/** The segments that are there, in order. */
export const segmentsIn = ({ directory }: Files): ReadonlyArray<number> =>
  fs.readdirSync(directory).filter((name) => /^journal-\d{10}$/.test(name)).sort()
    .map((name) => Number(name.slice(-10)))

/** Whether a name among the rows is that of a checkpoint. */
export const isCheckpoint = (name: string): boolean => /^[\w-]+$/.test(name)

/** The names in a directory, which may be missing or on its way out. */
export const namesIn = (directory: string): ReadonlyArray<string> => {
  try {
    return fs.readdirSync(directory)
  } catch (cause) {
    if (codeOf(cause) === "ENOENT") return []
    throw cause
  }
}

/** The paths of the files in these directories of the store of rows. */
export const rowsIn = ({ rows }: Files, isWanted: (name: string) => boolean): ReadonlyArray<string> =>
  namesIn(rows).filter(isWanted).flatMap((name) => namesIn(`${rows}/${name}`).map((file) => `${rows}/${name}/${file}`))

/** Removes everything but the checkpoints from a store of rows. */
export const clearRows = (rows: string): void => {
  for (const name of namesIn(rows)) {
    if (!isCheckpoint(name)) fs.rmSync(`${rows}/${name}`, { recursive: true, force: true })
  }
}

/** The size of all data. A file with several names counts once. */
export const bytesIn = (files: Files): number => {
  const found = [...dataIn(files), ...rowsIn(files, () => true)].flatMap((path) =>
    fs.statSync(path, { throwIfNoEntry: false }) ?? []
  )
  return new Map(found.map(({ ino, size }) => [ino, size])).values().reduce((sum, size) => sum + size, 0)
}

/** The paths of the files that hold the node's data, except for its rows. */
export const dataIn = (files: Files): ReadonlyArray<string> => [
  ...[files.marker, files.database, files.writeAheadLog, files.damage].filter((path) => sizeOf(path) !== undefined),
  ...segmentsIn(files).map((segment) => segmentOf(files, segment)),
]

/** The size of a file; `undefined` if there is none. */
export const sizeOf = (path: string): number | undefined => {
  try {
    return fs.statSync(path).size
  } catch (cause) {
    if (codeOf(cause) === "ENOENT") return undefined
    throw cause
  }
}

/** The mode of every file here, because they contain the clients' data. */
export const ownerOnly = 0o600

/** The part of a mode that is for everybody but the owner. */
const others = 0o077

interface Closable {
  close(): void
}

/** Runs `use`, and then closes the resource. */
export const closingAfter = <R extends Closable, A>(resource: R, use: (resource: R) => A): A => {
  try {
    return use(resource)
  } finally {
    resource.close()
  }
}

/** Runs `use`, and closes the resource only if that fails. */
export const closingOnError = <R extends Closable, A>(resource: R, use: (resource: R) => A): A => {
  try {
    return use(resource)
  } catch (cause) {
    resource.close()
    throw cause
  }
}

/** Opens a file while `use` runs. A file that this makes belongs to its owner only. */
export const withFile = <A>(path: string, flags: string, use: (file: number) => A): A => {
  const file = fs.openSync(path, flags, ownerOnly)
  try {
    return use(file)
  } finally {
    fs.closeSync(file)
  }
}

/**
 * Lets nobody but the owner use the files that are there. Earlier versions made files that everybody could read. The
 * directory keeps its mode, since its owner may use it for more. So do the files of another owner.
 */
export const makePrivate = (files: Files): void => {
  for (const path of [...dataIn(files), files.user, files.lock]) {
    const found = fs.statSync(path, { throwIfNoEntry: false })
    if (found === undefined || !found.isFile() || (found.mode & others) === 0) continue
    try {
      fs.chmodSync(path, found.mode & 0o700)
    } catch (cause) {
      if (!["EPERM", "EACCES"].includes(codeOf(cause))) throw cause
    }
  }
}

/** Writes all bytes, also if the system takes them in pieces. */
export const writeWhole = (file: number, bytes: Uint8Array, position: number): void => {
  for (let from = 0; from < bytes.length;) {
    from += fs.writeSync(file, bytes, from, bytes.length - from, position + from)
  }
}

/** Copies files into another directory, durably. The originals may be read-only, but the copies are not. */
export const copyInto = (to: string, from: Files, paths: ReadonlyArray<string>): void => {
  for (const path of paths) {
    const copy = to + path.slice(from.directory.length)
    makeDirectory(dirname(copy))
    fs.copyFileSync(path, copy)
    fs.chmodSync(copy, ownerOnly)
    sync(copy)
    sync(dirname(copy))
  }
}

/** Removes a file if it is there. */
export const remove = (path: string): void => fs.rmSync(path, { force: true })

/** Makes the names in a directory, and its own name, survive a power failure. */
export const syncNames = (directory: string): void => {
  sync(directory)
  sync(dirname(fs.realpathSync(directory)))
}
