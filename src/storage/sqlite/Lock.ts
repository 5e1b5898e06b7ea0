/**
 * Only one process uses a directory at a time.
 *
 * The lock is SQLite's, on an empty database: Node has no locks of its own, and SQLite has them on every system. The
 * system releases the lock when the process ends, however it ends.
 *
 * @module
 */
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { DatabaseSync } from "node:sqlite"
import { inspect } from "./format.ts"
import { type Files, ownerOnly, sizeOf, withFile } from "./files.ts"

/** SQLite's code for a database that another connection has locked. */
const busy = 5

const isBusy = (cause: unknown): boolean => cause instanceof Error && "errcode" in cause && cause.errcode === busy

/**
 * Takes a lock. Returns its connection, to be closed to release the lock, or `undefined` if somebody else holds the
 * lock.
 */
const take = (path: string, readOnly: boolean, ...statements: ReadonlyArray<string>): DatabaseSync | undefined => {
  const db = new DatabaseSync(path, { readOnly })
  try {
    // On Deno 2.9.6, the errors of `exec` have no code.
    for (const statement of statements) db.prepare(statement).get()
    return db
  } catch (cause) {
    db.close()
    if (isBusy(cause)) return undefined
    throw cause
  }
}

/**
 * Whether a running node has locked the database itself. One with disk format 4 does, and has no `lock.db`:
 * it locks the file `lock`, which Node's modules cannot see.
 */
export const isDatabaseLocked = ({ database, writeAheadLog }: Files): boolean => {
  // A running node has this file, and SQLite would create it.
  if (sizeOf(writeAheadLog) === undefined) return false
  try {
    inspect(database, (db) => db.prepare("SELECT count(*) FROM sqlite_schema").get())
    return false
  } catch (cause) {
    // Opening the directory finds and explains any other problem.
    return isBusy(cause)
  }
}

/**
 * Locks a directory, and writes the id of this process beside the lock. Returns the lock, to be closed to unlock the
 * directory, or the process that uses the directory.
 */
export const tryLock = (files: Files): DatabaseSync | { readonly heldBy: string } => {
  const { lock, user } = files
  // SQLite would let everybody read it. Only a missing file is opened: closing one unlocks it for this whole process
  // (fcntl(2)).
  if (sizeOf(lock) === undefined) withFile(lock, "a", () => {})
  // With its journal in memory, the database stays one file.
  const locked = take(lock, false, "PRAGMA journal_mode = MEMORY", "BEGIN EXCLUSIVE")
  if (locked === undefined) return { heldBy: readFileSync(user, "utf8").trim() }
  try {
    if (isDatabaseLocked(files)) {
      const heldBy = readFileSync(user, "utf8").trim()
      locked.close()
      return { heldBy }
    }
    writeFileSync(user, `${process.pid}\n`, { mode: ownerOnly })
    return locked
  } catch (cause) {
    locked.close()
    throw cause
  }
}

/** Keeps a directory from being locked, as `tryLock` does, without writing to it. `undefined` if a process uses it. */
export const tryShare = ({ lock }: Files): DatabaseSync | undefined =>
  take(lock, true, "BEGIN", "SELECT count(*) FROM sqlite_schema")
