/**
 * The format of a directory. Every version looks for it in the same place: the header of the SQLite database `synod.db`.
 *
 * @module
 */
import { renameSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { Damage } from "./failures.ts"
import { closingAfter, type Files, remove, syncNames, withFile } from "./files.ts"

/** The format that this version writes. Up to format 6, the database also holds the data. */
export const latest = 7

/** "Syno" in ASCII. It identifies the databases of Synod. */
const applicationId = 0x53796e6f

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

/** Runs statements on a database, and closes it. */
export const execute = (path: string, statements: string): void =>
  closingAfter(new DatabaseSync(path), (db) => db.exec(statements))

/** The format of a directory that has a database. */
export const read = ({ database }: Files): number =>
  inspect(database, (db) => {
    const pragma = (name: string) => Number(db.prepare(`PRAGMA ${name}`).get()?.[name])
    if (pragma("application_id") === applicationId) return pragma("user_version")
    throw new Damage(`"synod.db" is not a database of a Synod node, or its beginning is damaged`)
  })

/** Gives a directory the latest format, once `fill` has written the other files. After a crash before that, it has its old one, or none. */
export const establish = ({ database, directory, unfinished }: Files, fill: () => void): void => {
  for (const suffix of ["-wal", "-journal", ""]) remove(unfinished + suffix)
  // SQLite would let everybody read it.
  withFile(unfinished, "wx", () => {})
  execute(unfinished, `BEGIN; PRAGMA application_id = ${applicationId}; PRAGMA user_version = ${latest}; COMMIT`)
  fill()
  syncNames(directory)
  renameSync(unfinished, database)
  syncNames(directory)
}
