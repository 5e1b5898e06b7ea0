/**
 * Opens the database with the settings on which the guarantees of the disk depend.
 *
 * @module
 */
import { DatabaseSync } from "node:sqlite"
import { remove } from "./files.ts"

/**
 * After a commit that leaves this many pages (of 4 KiB) in the write-ahead log, SQLite copies them into the database.
 * That is 1 MiB. A longer log would pause the node for longer, and hardly change the mean cost of a sync (`deno task
 * bench disk`).
 */
export const pagesBetweenCheckpoints = 256

/**
 * Opens a database for writing, and creates it if there is none. Pages keep SQLite's 4 KiB: with 8 KiB, a lone sync
 * takes 7 % longer, though a sync of 100 KB takes a seventh less.
 */
export const connect = (path: string): DatabaseSync => {
  const db = new DatabaseSync(path)
  try {
    // In exclusive mode, the index of the write-ahead log is in memory, and not in a file that could disagree with the
    // log.
    db.exec("PRAGMA locking_mode = EXCLUSIVE")
    const mode = db.prepare("PRAGMA journal_mode = WAL").get()?.journal_mode
    if (mode !== "wal") throw new Error(`SQLite cannot use a write-ahead log here, only the journal mode "${mode}"`)
    db.exec(
      `PRAGMA synchronous = FULL; PRAGMA wal_autocheckpoint = ${pagesBetweenCheckpoints}`,
    )
    return db
  } catch (cause) {
    db.close()
    throw cause
  }
}

/**
 * Reads a database that nobody else uses, and changes nothing. A connection that may write would copy the good part of
 * the write-ahead log into the database when it closes, and delete the rest, which is evidence of the damage.
 */
export const inspect = <A>(path: string, look: (db: DatabaseSync) => A): A => {
  const db = new DatabaseSync(path, { readOnly: true })
  try {
    // Deno 2.9.6 would wait five seconds for a locked database.
    db.exec("PRAGMA busy_timeout = 0")
    return look(db)
  } finally {
    db.close()
    // SQLite leaves this file behind.
    remove(`${path}-shm`)
  }
}
