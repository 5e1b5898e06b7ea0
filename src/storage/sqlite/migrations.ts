/**
 * The tables of the database, and the migrations from older versions.
 *
 * @module
 */
import type { DatabaseSync } from "node:sqlite"

/**
 * The steps from each version to the next. The version of a database is the number of steps that were applied to it. A
 * released step never changes. Each log has its entries in a table of its own, `entries_<id>`.
 */
export const migrations: ReadonlyArray<string> = [
  `CREATE TABLE meta (id INTEGER PRIMARY KEY CHECK (id = 1), checksum INTEGER NOT NULL, value TEXT NOT NULL);
   CREATE TABLE cells (name TEXT PRIMARY KEY, checksum INTEGER NOT NULL, value TEXT NOT NULL) WITHOUT ROWID;
   CREATE TABLE logs (id INTEGER PRIMARY KEY, checksum INTEGER NOT NULL, name TEXT NOT NULL UNIQUE,
     first_index INTEGER NOT NULL)`,
  // Everything that a sync writes is now on one page. No cell can have this name, because theirs are JSON texts.
  `INSERT INTO cells (name, checksum, value) SELECT 'meta', checksum, value FROM meta;
   DROP TABLE meta;
   CREATE VIEW meta AS SELECT checksum, value FROM cells WHERE name = 'meta'`,
  // A table of entries may now begin with compacted entries that are not deleted yet.
  "",
  // An entry may now have a sync trailer.
  "",
  // The record `meta` may now hold the members, which older programs would drop.
  "",
  // It may now hold the cluster's id and the node's starts, too.
  "",
]

/** "Syno" in ASCII. It identifies the databases of Synod. */
export const applicationId = 0x53796e6f

/** Reads an integer from the header of a database. */
export const pragma = (db: DatabaseSync, name: "application_id" | "user_version"): number =>
  Number(db.prepare(`PRAGMA ${name}`).get()?.[name])

/**
 * Applies all missing steps to a database, or none of them if one fails. The database must not be newer than the steps.
 */
export const migrate = (db: DatabaseSync, steps: ReadonlyArray<string>): void => {
  const version = pragma(db, "user_version")
  if (version === steps.length) return
  db.exec("BEGIN IMMEDIATE")
  for (const step of steps.slice(version)) db.exec(step)
  db.exec(`PRAGMA application_id = ${applicationId}; PRAGMA user_version = ${steps.length}; COMMIT`)
}
