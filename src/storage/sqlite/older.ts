/**
 * Reads the data of formats 1 to 6, which README.md describes, and moves it into a journal. The database counts until
 * the last step, so a conversion that is cut off starts again.
 *
 * @module
 */
import type { DatabaseSync, SQLOutputValue } from "node:sqlite"
import { crc32 } from "node:zlib"
import { Option, Schema } from "effect"
import type { Write } from "../Storage.ts"
import { Damage } from "./failures.ts"
import { closingAfter, type Files, sizeOf } from "./files.ts"
import * as Format from "./format.ts"
import { Meta, Records } from "./Records.ts"

type Row = { readonly [column: string]: SQLOutputValue }

interface Log {
  /** As JSON text. */
  readonly name: string
  readonly table: string
  readonly firstIndex: number
  readonly checksum: number
}

/** How many syncs there were, the sum of the checksums of all other records, and the cells that only trailers have set. */
const Sync = Schema.Struct({
  syncs: Schema.Natural,
  sum: Schema.Natural,
  cells: Schema.optionalKey(Schema.Array(Schema.Tuple([Schema.String, Schema.Finite]))),
})

const decode = <A>(schema: Schema.Codec<A, unknown>, text: string): A =>
  Option.getOrThrowWith(
    Schema.decodeOption(Schema.fromJsonString(schema))(text),
    () => new Damage("the record of a sync is damaged"),
  )

/** Returns the checksum of a row, if it is that of this text. */
const verified = (row: Row, text: string, fault: string): number => {
  if (row.checksum !== crc32(text)) throw new Damage(fault)
  return Number(row.checksum)
}

const logOf = (row: Row): Log => ({
  name: String(row.name),
  table: `entries_${row.id}`,
  firstIndex: Number(row.first_index),
  checksum: verified(
    row,
    `log\n${row.id}\n${row.name}\n${row.first_index}`,
    `the bounds of the log ${row.name} are damaged`,
  ),
})

const entryOf = ({ name }: Log, row: Row) => {
  const { position, value } = row
  const checksum = verified(
    row,
    `entries\n${name}${position}\n${value}`,
    `the log ${name} is damaged at entry ${position}`,
  )
  const [text = "", trailer] = String(value).split("\n")
  return { index: Number(position), checksum, text, trailer }
}

/** Receives the contents as writes to an empty disk, each with its length. */
type Visit = (write: Write, length: number) => void

/** An open database. It throws `Damage`, and whatever SQLite throws. */
export class Database {
  readonly meta: Meta
  private newest: typeof Sync.Type
  private readonly logs: ReadonlyArray<Log>
  private readonly db: DatabaseSync

  constructor(db: DatabaseSync) {
    const row = db.prepare("SELECT checksum, value FROM meta").get()
    if (row === undefined) throw new Damage("the record of the directory's owner is missing")
    const checksum = verified(row, `meta\n${row.value}`, "the record of the directory's owner is damaged")
    this.db = db
    this.meta = decode(Meta, String(row.value))
    this.newest = decode(Sync, String(row.value))
    this.logs = db.prepare("SELECT id, checksum, name, first_index FROM logs").all().map(logOf)
    for (const log of this.logs) this.readTrailer(log, checksum)
  }

  /** How many syncs there were. */
  get syncs(): number {
    return this.newest.syncs
  }

  /** Reads and checks everything. If SQLite cannot read a page, `iterate` ends without an error (Deno 2.9.6), but the sum shows it. */
  read(visit?: Visit): void {
    const sum = this.logs.reduce((sum, log) => sum + this.readLog(log, visit), this.readCells(visit))
    if (sum >>> 0 !== this.newest.sum) throw new Damage("a record is missing, or older or newer than the rest")
  }

  /** The sum in a trailer has the row `meta` in place of its own. */
  private readTrailer(log: Log, checksumOfMeta: number): void {
    const row = this.db.prepare(`SELECT * FROM ${log.table} ORDER BY position DESC LIMIT 1`).get()
    const last = row && entryOf(log, row)
    if (last?.trailer === undefined) return
    const sync = decode(Sync, last.trailer)
    if (sync.syncs > this.syncs) this.newest = { ...sync, sum: sync.sum + last.checksum - checksumOfMeta >>> 0 }
  }

  private readCells(visit?: Visit): number {
    const texts = new Map<string, string>()
    for (const row of this.db.prepare("SELECT * FROM cells WHERE name <> 'meta'").iterate()) {
      verified(row, `cell\n${row.name}\n${row.value}`, `the cell ${row.name} is damaged`)
      texts.set(String(row.name), String(row.value))
    }
    this.newest.cells?.forEach(([name, value]) => texts.set(JSON.stringify(name), JSON.stringify(value)))
    let sum = 0
    for (const [name, text] of texts) {
      sum = sum + crc32(`cell\n${name}\n${text}`) >>> 0
      visit?.({ _tag: "SetCell", cell: JSON.parse(name), value: JSON.parse(text) }, text.length)
    }
    return sum
  }

  private readLog(log: Log, visit?: Visit): number {
    const bounds = { _tag: "ChangeLog", log: String(JSON.parse(log.name)), firstIndex: log.firstIndex } as const
    let [sum, endIndex] = [log.checksum, log.firstIndex]
    visit?.({ ...bounds, endIndex, writes: [] }, 0)
    for (const row of this.db.prepare(`SELECT * FROM ${log.table} ORDER BY position`).iterate()) {
      const { checksum, index, text } = entryOf(log, row)
      sum = sum + checksum >>> 0
      if (index < log.firstIndex) continue
      if (index !== endIndex++) throw new Damage(`the log ${log.name} has no entry ${endIndex - 1}`)
      visit?.({ ...bounds, endIndex, writes: [{ index, value: JSON.parse(text) }] }, text.length)
    }
    return sum
  }
}

const lengthPerSync = 2 ** 19

const copy = (database: Database, files: Files): void => {
  const records = Records.create(files, database.meta, database.syncs)
  const writes: Array<Write> = []
  let waiting = 0
  closingAfter(records.segments, () => {
    database.read((write, length) => {
      writes.push(write)
      if ((waiting += length) < lengthPerSync) return
      records.sync(writes.splice(0))
      waiting = 0
    })
    records.sync(writes)
  })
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
