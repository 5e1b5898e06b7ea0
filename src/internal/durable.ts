/**
 * Makes files and directories that survive a power failure. A name does so only once its directory is synced (fsync(2)).
 * Each function throws the system's error.
 *
 * @module
 */
import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, rmSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"

/** Syncs the contents of a file, or the names in a directory. */
export const sync = (path: string): void => {
  const file = openSync(path, "r")
  try {
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}

/** Makes a directory and its missing parents, which only their owner can use. An existing one keeps its mode. */
export const makeDirectory = (directory: string): void => {
  const parents: Array<string> = []
  for (let path = directory; path !== dirname(path) && !existsSync(path); path = dirname(path)) {
    parents.push(dirname(path))
  }
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  parents.forEach(sync)
}

/** Writes a file that only its owner can read. */
export const write = (path: string, text: string): void => {
  writeFileSync(path, text, { mode: 0o600 })
  sync(path)
  sync(dirname(path))
}

export interface NewFile {
  readonly path: string
  readonly text: string
  readonly mode: number
}

/** Creates files, and replaces none. After a failure, such as a full disk, none of the new ones is left. */
export const create = (files: ReadonlyArray<NewFile>): void => {
  const created: Array<string> = []
  try {
    for (const { mode, path, text } of files) {
      closeSync(openSync(path, "wx", mode))
      created.push(path)
      write(path, text)
    }
  } catch (cause) {
    for (const path of created) rmSync(path)
    throw cause
  }
}

/** Removes a file if it is there. */
export const remove = (path: string): void => {
  rmSync(path, { force: true })
  sync(dirname(path))
}
