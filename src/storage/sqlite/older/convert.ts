/**
 * Moves the data of formats 1 to 6 into a journal. The database counts until the last step, so a conversion that is cut off starts again.
 *
 * @module
 */
import type { Write } from "../../contract.ts"
import { type Files, sizeOf } from "../files.ts"
import * as Format from "../format.ts"
import { Records } from "../journal/Records.ts"
import { Database } from "./Database.ts"

const lengthPerSync = 2 ** 19

const copy = (database: Database, files: Files): void => {
  const records = Records.create(files, database.meta, database.syncs)
  const writes: Array<Write> = []
  let waiting = 0
  try {
    database.read((write, length) => {
      writes.push(write)
      if ((waiting += length) < lengthPerSync) return
      records.sync(writes.splice(0))
      waiting = 0
    })
    records.sync(writes)
  } finally {
    records.segments.close()
  }
}

/** Converts a directory. It changes nothing if the data is damaged, or if `check` throws. */
export const convert = (files: Files, check: (database: Database) => void): void => {
  Format.inspect(files.database, (db) => {
    const database = new Database(db)
    check(database)
    database.read()
  })
  Format.establish(files, () => {
    Format.inspect(files.database, (db) => copy(new Database(db), files))
    // SQLite would apply the write-ahead log to the new database.
    Format.execute(files.database, "PRAGMA wal_checkpoint(TRUNCATE)")
    if (sizeOf(files.writeAheadLog) !== undefined) throw new Error(`another program has "synod.db" open`)
  })
}
