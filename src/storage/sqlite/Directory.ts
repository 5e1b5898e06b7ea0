/**
 * Creates, locks and opens the directory of a node, and checks that it holds every sync that was acknowledged.
 *
 * @module
 */
import * as fs from "node:fs"
import process from "node:process"
import { DatabaseSync } from "node:sqlite"
import CRC32 from "crc-32"
import { makeDirectory } from "../../internal/durable.ts"
import { messageOf } from "../../internal/messageOf.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { syncsBetweenFsyncs } from "../limits.ts"
import { cureOfDamage, Damage, DirectoryRefused, explain, type Reason, writeError, writeMore } from "./failures.ts"
import {
  clearRows,
  closingAfter,
  closingOnError,
  dataIn,
  type Files,
  filesOf,
  makePrivate,
  ownerOnly,
  remove,
  segmentsIn,
  sizeOf,
  withFile,
} from "./files.ts"
import * as Format from "./format.ts"
import { convert, Database } from "./older.ts"
import { type Meta, Records } from "./Records.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Only one process uses a directory at a time.
//
// The lock is SQLite's, on an empty database: Node has no locks of its own, and SQLite has them on every system. The
// system releases the lock when the process ends, however it ends.

/** SQLite's code for a database that another connection has locked. */
const busy = 5

const isBusy = (cause: unknown): boolean => cause instanceof Error && "errcode" in cause && cause.errcode === busy

/**
 * Takes a lock. Returns its connection, to be closed to release the lock, or `undefined` if somebody else holds the
 * lock.
 */
const takeLock = (path: string, readOnly: boolean, ...statements: ReadonlyArray<string>): DatabaseSync | undefined => {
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
    Format.inspect(database, (db) => db.prepare("SELECT count(*) FROM sqlite_schema").get())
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
  const locked = takeLock(lock, false, "PRAGMA journal_mode = MEMORY", "BEGIN EXCLUSIVE")
  const holder = () => ({ heldBy: fs.readFileSync(user, "utf8").trim() })
  if (locked === undefined) return holder()
  if (closingOnError(locked, () => isDatabaseLocked(files))) return closingAfter(locked, holder)
  closingOnError(locked, () => fs.writeFileSync(user, `${process.pid}\n`, { mode: ownerOnly }))
  return locked
}

/** Keeps a directory from being locked, as `tryLock` does, without writing to it. `undefined` if a process uses it. */
export const tryShare = ({ lock }: Files): DatabaseSync | undefined =>
  takeLock(lock, true, "BEGIN", "SELECT count(*) FROM sqlite_schema")

// ---------------------------------------------------------------------------------------------------------------------
// The count of acknowledged syncs, beside the journal.
//
// The end of a journal is dropped if it is damaged, as it must be after a crash in the middle of a sync. The journal cannot
// tell whether that sync was acknowledged. The marker can: it is written after each sync and before the acknowledgement. So
// the journal may be ahead of it, but never behind.

const countDigits = 16
const markerBytes = countDigits + 1 + 8 + 1

/** A file of one line, written in place. The line is shorter than a sector, so no crash tears it. */
export class Marker {
  private readonly file: number
  /** The start of its checksums. */
  private readonly seed: number
  private readonly bytes = new Uint8Array(markerBytes)
  /** The count that was written last; `undefined` if there is none, or if the last write failed. */
  private count: number | undefined
  /** The last count that was forced to the disk, or is on its way there. */
  private forced = 0
  private isForcing = false
  private isClosed = false
  private failure: { readonly cause: unknown } | undefined

  private constructor(file: number, owner: string) {
    this.file = file
    this.seed = CRC32.str(`synced\n${owner}\n`)
  }

  /** Opens the marker of an owner. `create` makes the file if there is none. */
  static open(path: string, owner: string, options: { readonly create: boolean }): Marker {
    const flags = fs.constants.O_RDWR | (options.create ? fs.constants.O_CREAT : 0)
    return new Marker(fs.openSync(path, flags, ownerOnly), owner)
  }

  /** Reads how many syncs were acknowledged, at least. */
  read(): number {
    const bytes = new Uint8Array(markerBytes + 1)
    const read = fs.readSync(this.file, bytes, 0, bytes.length, 0)
    const [count = "", checksum = "", rest] = new TextDecoder().decode(bytes.subarray(0, read)).split(/[ \n]/)
    if (read !== markerBytes || rest !== "" || checksum !== this.checksumOf(count)) {
      throw new Damage(`the file "synced", which counts the acknowledged syncs, is damaged`)
    }
    return Number(count)
  }

  /** Records how many syncs are acknowledged. From then on, the count survives a crash of the process. */
  write(count: number): void {
    this.put(count)
    if (this.failure === undefined && !this.isForcing && count - this.forced >= syncsBetweenFsyncs) this.force(count)
  }

  /** Throws if an `fsync` that nobody waited for has failed. */
  check(): void {
    if (this.failure !== undefined) throw this.failure.cause
  }

  /**
   * Makes the last count survive a power failure. It writes the count again, because an `fsync` that is under way may
   * fail and lose it.
   */
  sync(): void {
    if (this.count === undefined) return
    this.put(this.count)
    fs.fdatasyncSync(this.file)
  }

  /** Closes the file. An `fsync` that is under way keeps it open until it ends. */
  close(): void {
    this.isClosed = true
    if (!this.isForcing) fs.closeSync(this.file)
  }

  private put(count: number): void {
    this.count = undefined
    const text = String(count).padStart(countDigits, "0")
    const line = `${text} ${this.checksumOf(text)}\n`
    for (let at = 0; at < markerBytes; at++) this.bytes[at] = line.charCodeAt(at)
    if (fs.writeSync(this.file, this.bytes, 0, markerBytes, 0) !== markerBytes) {
      throw new Error(`No space left on device: "synced" was only written in part`)
    }
    this.count = count
  }

  /**
   * Makes the count survive a power failure before long. No acknowledgement depends on that, so nobody waits for it.
   * On the node's own thread, each 16th sync would take half as long again where three processes sync at once. After
   * one `fsync` has failed, there is no other: `check` throws from then on.
   */
  private force(count: number): void {
    this.forced = count
    this.isForcing = true
    fs.fdatasync(this.file, (cause) => {
      this.isForcing = false
      if (cause !== null) this.failure = { cause }
      if (this.isClosed) fs.closeSync(this.file)
    })
  }

  /** For so few digits, a call of the host's zlib takes longer than JavaScript. */
  private checksumOf(count: string): string {
    return (CRC32.str(count, this.seed) >>> 0).toString(16).padStart(8, "0")
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Opening.

/** The directory, its owner, and its expected state. */
export interface Options {
  readonly directory: string
  /** The cluster's name. Data of another cluster is refused. */
  readonly cluster: string
  /** The node's name. Data of another node is refused. */
  readonly node: NodeId
  /**
   * The state of the disk:
   * - `"existing"` (the default): the directory holds the node's data.
   * - `"new"`: the node has never run. This creates its directory.
   * - `"replaced"`: the node has lost its data. This creates a directory that says so until the node has recovered from
   *   the others.
   *
   * Never start a node that lost its disk as a new one, because it has forgotten what it promised.
   */
  readonly start?: "existing" | "new" | "replaced"
}

interface Opening extends Options {
  /** What to do about a lost disk, if the node cannot get another. */
  readonly cureOfLoss?: string | undefined
}

/** An open directory. */
export interface Directory {
  readonly files: Files
  readonly records: Records
  readonly marker: Marker
  readonly isOpen: () => boolean
  /**
   * Closes the directory. Throws if the last writes fail, but everything that was acknowledged is on the disk even
   * then.
   */
  readonly close: () => void
}

/** What to do if there is no data. */
const howToStart = ({ cureOfLoss }: Opening): string =>
  'If the node has never run, start it as "new" (synod serve --disk new). ' +
  (cureOfLoss ?? "If it has, its disk is elsewhere or lost: give " +
      'the right directory, or start the node as "replaced" (--disk replaced), and it recovers from the others')

/** The peers of a node that has run refuse a disk that it made as a new one, however the node starts on it. */
const howToReplace =
  '. If the node lost its disk and was started here as "new" by mistake, or its peers refuse this data, move the ' +
  'directory away, and then start the node as "replaced" (--disk replaced)'

export const ownerOf = ({ cluster, node }: { readonly cluster: string; readonly node: string }): string =>
  JSON.stringify([cluster, node])

export type Refuse = (reason: Reason, problem: string) => DirectoryRefused

/** Whether the creation of the directory was interrupted, for example by a crash or a full disk. */
const isUnfinished = (files: Files): boolean => sizeOf(files.unfinished) !== undefined

/**
 * Whether there is no data. An unfinished directory has none, whatever its marker says, because no sync was
 * acknowledged yet.
 */
const isEmpty = (files: Files, owner: string): boolean => {
  if (sizeOf(files.database) !== undefined) return false
  if (isUnfinished(files)) return true
  if (segmentsIn(files).length > 0) throw new Damage(`the file "synod.db" is missing, although there is a journal`)
  if (sizeOf(files.marker) === undefined) return true
  if (closingAfter(Marker.open(files.marker, owner, { create: false }), (marker) => marker.read()) === 0) return true
  throw new Damage(`the database "synod.db" is missing, although syncs were acknowledged`)
}

const create = (files: Files, { cluster, node, start }: Options): void => {
  // Without an unfinished database beside them, these would count.
  for (const path of dataIn(files)) remove(path)
  Format.establish(files, () => {
    Records.create(files, { cluster, node, isReplaced: start === "replaced" }, 0).segments.close()
    closingAfter(Marker.open(files.marker, ownerOf({ cluster, node }), { create: true }), (marker) => {
      marker.write(0)
      marker.sync()
    })
  })
}

/** Whether the data is still in the database. Refuses a format that this program does not know. */
const isOlder = (files: Files, refuse: Refuse): boolean => {
  const format = Format.read(files)
  if (format <= Format.latest) return format < Format.latest
  throw refuse(
    "TooNew",
    `its format is version ${format}, and this program knows versions up to ${Format.latest}; run the newer program. ` +
      `If none has run here, "synod.db" is damaged: ${cureOfDamage}`,
  )
}

/** The record `meta` of a directory in any format. */
export const metaOf = (files: Files, refuse: Refuse): Meta => {
  if (isOlder(files, refuse)) return Format.inspect(files.database, (db) => new Database(db).meta)
  const records = Records.replay(files)
  return closingAfter(records.segments, () => records.meta)
}

/** Checks that the data belongs to the node, and includes everything that was acknowledged. */
const check = (
  { meta, syncs }: Database | Records,
  marker: Marker,
  { cluster, node }: Options,
  refuse: Refuse,
): void => {
  if (meta.cluster !== cluster || meta.node !== node) {
    throw refuse(
      "NotOurs",
      `it belongs to node "${meta.node}" of cluster "${meta.cluster}", not to node "${node}" of cluster "${cluster}"; ` +
        (meta.node === node
          ? `if this is the right directory, set the cluster's name to "${meta.cluster}" (--cluster)`
          : "give each node a directory of its own"),
    )
  }
  const acknowledged = marker.read()
  if (syncs < acknowledged) {
    throw new Damage(
      `${acknowledged} syncs were acknowledged, but it holds only ${syncs}: ` +
        "the latest records are damaged, or files are from an older copy",
    )
  }
}

/** Checks that the directory is in the state that the option `start` says. */
const checkStart = (files: Files, empty: boolean, options: Opening, refuse: Refuse): void => {
  const { node, start = "existing" } = options
  if (empty && start === "existing" && isUnfinished(files)) {
    const error = writeError(files)
    if (error !== undefined) throw error
    throw refuse(
      "Empty",
      `creating the disk of node "${node}" here was interrupted; start the node again as "new" or "replaced", ` +
        "as you did then",
    )
  }
  if (empty && start === "existing") {
    throw refuse("Empty", `it holds no data of node "${node}". ${howToStart(options)}`)
  }
  if (!empty && start !== "existing") {
    throw refuse(
      "NotEmpty",
      `it already holds data, and "${start}" is for an empty one; start the node as "existing", which is the default` +
        (start === "replaced" ? howToReplace : ""),
    )
  }
}

const openLocked = (files: Files, options: Opening, refuse: Refuse): Omit<Directory, "close" | "isOpen"> => {
  const empty = isEmpty(files, ownerOf(options))
  checkStart(files, empty, options, refuse)
  if (empty) create(files, options)
  if (sizeOf(files.damage) !== undefined) {
    throw new Damage(`its rows are damaged (${fs.readFileSync(files.damage, "utf8")})`)
  }
  if (sizeOf(files.marker) === undefined) {
    throw new Damage(`the file "synced", which counts the acknowledged syncs, is missing`)
  }
  return closingOnError(Marker.open(files.marker, ownerOf(options), { create: false }), (marker) => {
    if (isOlder(files, refuse)) convert(files, (database) => check(database, marker, options, refuse))
    const records = Records.replay(files)
    return closingOnError(records.segments, () => {
      check(records, marker, options, refuse)
      records.segments.resume()
      // What a crash has left of the store may be what fills the disk.
      clearRows(files.rows)
      // A full disk is refused at once, and not when the journal next grows.
      if (!empty) writeMore(files)
      return { files, records, marker }
    })
  })
}

/** Whether the directory can be opened now, without any damage. */
const isUndamaged = (files: Files, options: Opening, refuse: Refuse): boolean => {
  try {
    const { marker, records } = openLocked(files, { ...options, start: "existing" }, refuse)
    records.segments.close()
    marker.close()
    return true
  } catch {
    // The caller knows a problem already.
    return false
  }
}

/** Why the directory could not be opened. Call it while the directory is locked, since it may write to find out. */
const refusalOf = (cause: unknown, files: Files, options: Opening, refuse: Refuse): DirectoryRefused => {
  if (cause instanceof DirectoryRefused) return cause
  const { isDamage, problem } = explain(cause, files)
  if (!isDamage) return refuse("Unusable", problem)
  const damage = options.cureOfLoss === undefined ? problem : `${messageOf(cause)}. ${options.cureOfLoss}`
  // Real damage is still there on a second look. Otherwise the disk has misread good data.
  if (!isUndamaged(files, options, refuse)) return refuse("Damaged", damage)
  return refuse(
    "Unusable",
    `the disk misread it once (${
      messageOf(cause)
    }), but all of it was good when read again: check the disk, and start ` +
      "the node again",
  )
}

const lockAndOpen = (files: Files, options: Opening, refuse: Refuse): Directory => {
  if (options.start === "new" || options.start === "replaced") {
    makeDirectory(options.directory)
  } else if (sizeOf(options.directory) === undefined) {
    throw refuse("Empty", `it does not exist. ${howToStart(options)}`)
  }
  const lock = tryLock(files)
  if ("heldBy" in lock) {
    throw refuse(
      "InUse",
      `process ${lock.heldBy} uses it; end that process, or give this node a directory of its own`,
    )
  }
  return closingOnError(lock, () => {
    try {
      makePrivate(files)
      const opened = openLocked(files, options, refuse)
      let isOpen = true
      return {
        ...opened,
        isOpen: () => isOpen,
        close: () => {
          isOpen = false
          try {
            opened.records.segments.close()
            opened.marker.sync()
            fs.truncateSync(files.user)
          } finally {
            opened.marker.close()
            lock.close()
          }
        },
      }
    } catch (cause) {
      throw refusalOf(cause, files, options, refuse)
    }
  })
}

/** Opens the directory, or creates it if the options say so. Throws `DirectoryRefused`. */
export const open = (options: Opening): Directory => {
  const { directory } = options
  const refuse: Refuse = (reason, problem) => new DirectoryRefused({ directory, reason, problem })
  try {
    return lockAndOpen(filesOf(directory), options, refuse)
  } catch (cause) {
    throw cause instanceof DirectoryRefused ? cause : refuse("Unusable", explain(cause).problem)
  }
}
