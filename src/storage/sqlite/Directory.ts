/**
 * Creates, checks and opens the directory of a node.
 *
 * @module
 */
import { mkdirSync, renameSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import { messageOf } from "../../internal/messageOf.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Checkpoints } from "./Checkpoints.ts"
import { connect, inspect } from "./connect.ts"
import { DirectoryRefused, type Reason } from "./DirectoryRefused.ts"
import { Damage, explain } from "./failures.ts"
import { type Files, filesOf, makePrivate, remove, sizeOf, syncNames, withFile } from "./files.ts"
import { tryLock } from "./Lock.ts"
import { Marker } from "./Marker.ts"
import * as Meta from "./Meta.ts"
import { applicationId, migrate, migrations, pragma } from "./migrations.ts"
import { writeError } from "./probe.ts"
import { Records } from "./Records.ts"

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

/** An open directory. */
export interface Directory {
  readonly files: Files
  readonly db: DatabaseSync
  readonly records: Records
  readonly marker: Marker
  readonly checkpoints: Checkpoints
  /**
   * Closes the directory. Throws if the last writes fail, but everything that was acknowledged is on the disk even
   * then.
   */
  readonly close: () => void
}

/** What to do if there is no data. */
const howToStart =
  'If the node has never run, start it as "new" (synod serve --disk new). If it has, its disk is elsewhere or lost: give ' +
  'the right directory, or start the node as "replaced" (--disk replaced), and it recovers from the others'

/** The peers of a node that has run refuse a disk that it made as a new one, however the node starts on it. */
const howToReplace =
  '. If the node lost its disk and was started here as "new" by mistake, or its peers refuse this data, move the ' +
  'directory away, and then start the node as "replaced" (--disk replaced)'

const ownerOf = ({ cluster, node }: { readonly cluster: string; readonly node: string }): string =>
  JSON.stringify([cluster, node])

/** Runs `use`, and closes the resource only if that fails. */
const closingOnError = <R, A>(resource: R, close: (resource: R) => void, use: (resource: R) => A): A => {
  try {
    return use(resource)
  } catch (cause) {
    close(resource)
    throw cause
  }
}

/** Makes the error that refuses the directory. */
export type Refuse = (reason: Reason, problem: string) => DirectoryRefused

/** Whether the creation of the directory was interrupted, for example by a crash or a full disk. */
const isUnfinished = (files: Files): boolean => sizeOf(files.unfinished) !== undefined

/**
 * Whether there is no data. An unfinished directory has none, whatever its marker says, because no sync was
 * acknowledged yet.
 */
const isEmpty = (files: Files, owner: string): boolean => {
  if (sizeOf(files.database) !== undefined) return false
  if (isUnfinished(files) || sizeOf(files.marker) === undefined) return true
  const marker = Marker.open(files.marker, owner, { create: false })
  try {
    if (marker.read() === 0) return true
    throw new Damage(`the database "synod.db" is missing, although syncs were acknowledged`)
  } finally {
    marker.close()
  }
}

/** Creates the database and its marker. The database gets its name last, which completes the directory. */
const create = (files: Files, { cluster, node, start }: Options): void => {
  // Remove the marker first. Without an unfinished database beside it, it would count.
  remove(files.marker)
  for (const suffix of ["-wal", "-journal", ""]) remove(files.unfinished + suffix)
  // SQLite gives the files that it makes beside a database the mode of the database.
  withFile(files.unfinished, "wx", () => {})
  const db = connect(files.unfinished)
  try {
    migrate(db, migrations)
    Meta.write(Meta.writer(db), { cluster, node, isReplaced: start === "replaced", syncs: 0, sum: 0 })
  } finally {
    db.close()
  }
  const marker = Marker.open(files.marker, ownerOf({ cluster, node }), { create: true })
  try {
    marker.write(0)
    marker.sync()
  } finally {
    marker.close()
  }
  renameSync(files.unfinished, files.database)
  syncNames(files.directory)
}

/**
 * Checks the structure of the database. The checksums of records do not reveal lost pages, pages that belong to two
 * tables, or an index that does not match its table. Each of them would harm later writes.
 */
const checkStructure = (db: DatabaseSync): void => {
  const problem = db.prepare("PRAGMA integrity_check(1)").get()?.integrity_check
  if (problem !== "ok") throw new Damage(`the database is damaged: ${String(problem).replaceAll(/\s+/g, " ")}`)
}

/**
 * Makes a trial write that takes a free page and adds to every index, and rolls it back. SQLite's own check (3.53)
 * accepts a page of another kind in place of a free page or an empty index. Only a write reveals it.
 */
const tryWrite = (db: DatabaseSync): void =>
  db.exec(`
    BEGIN IMMEDIATE;
    CREATE TABLE trial (value TEXT);
    INSERT INTO logs (checksum, name, first_index) VALUES (0, '', 0);
    INSERT INTO cells (name, checksum, value) VALUES ('', 0, '');
    ROLLBACK`)

/** Checks that this program knows the format. */
export const checkFormat = (db: DatabaseSync, refuse: Refuse): void => {
  if (pragma(db, "application_id") !== applicationId) {
    throw new Damage(`"synod.db" is not a database of a Synod node, or its beginning is damaged`)
  }
  const version = pragma(db, "user_version")
  if (version > migrations.length) {
    throw refuse(
      "TooNew",
      `its format is version ${version}, and this program knows versions up to ${migrations.length}; run the newer program`,
    )
  }
}

/**
 * Checks that the data belongs to the node, is undamaged, and includes everything that was acknowledged. Changes
 * nothing.
 */
const check = (files: Files, marker: Marker, { cluster, node }: Options, refuse: Refuse): void =>
  inspect(files.database, (db) => {
    checkFormat(db, refuse)
    const { meta } = Meta.read(db)
    if (meta.cluster !== cluster || meta.node !== node) {
      throw refuse(
        "NotOurs",
        `it belongs to node "${meta.node}" of cluster "${meta.cluster}", not to node "${node}" of cluster "${cluster}"; ` +
          "give each node a directory of its own",
      )
    }
    const records = new Records(db)
    const acknowledged = marker.read()
    if (records.syncs < acknowledged) {
      throw new Damage(
        `${acknowledged} syncs were acknowledged, but it holds only ${records.syncs}: ` +
          "the write-ahead log is damaged, or files are from an older copy",
      )
    }
    checkStructure(db)
    // This also checks a directory of an older version, before its migration.
    records.check()
  })

const openLocked = (files: Files, options: Options, refuse: Refuse): Omit<Directory, "close"> => {
  const { node, start = "existing" } = options
  const empty = isEmpty(files, ownerOf(options))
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
    throw refuse(
      "Empty",
      `it holds no data of node "${node}". ${howToStart}`,
    )
  }
  if (!empty && start !== "existing") {
    throw refuse(
      "NotEmpty",
      `it already holds data, and "${start}" is for an empty one; start the node as "existing", which is the default` +
        (start === "replaced" ? howToReplace : ""),
    )
  }
  if (empty) create(files, options)
  if (sizeOf(files.marker) === undefined) {
    throw new Damage(`the file "synced", which counts the acknowledged syncs, is missing`)
  }
  const marker = Marker.open(files.marker, ownerOf(options), { create: false })
  return closingOnError(marker, (it) => it.close(), () => {
    check(files, marker, options, refuse)
    const db = connect(files.database)
    return closingOnError(db, (it) => it.close(), () => {
      migrate(db, migrations)
      tryWrite(db)
      const checkpoints = new Checkpoints(db)
      // Do this now, so that a disk that takes no writes is refused at once, and not at the first checkpoint.
      checkpoints.run()
      return { files, db, records: new Records(db), marker, checkpoints }
    })
  })
}

/** Whether the directory can be opened now, without any damage. */
const isUndamaged = (files: Files, options: Options, refuse: Refuse): boolean => {
  try {
    const { db, marker } = openLocked(files, { ...options, start: "existing" }, refuse)
    db.close()
    marker.close()
    return true
  } catch {
    // The caller knows a problem already.
    return false
  }
}

/** Why the directory could not be opened. Call it while the directory is locked, since it may write to find out. */
const refusalOf = (cause: unknown, files: Files, options: Options, refuse: Refuse): DirectoryRefused => {
  if (cause instanceof DirectoryRefused) return cause
  const { isDamage, problem } = explain(cause, files)
  if (!isDamage) return refuse("Unusable", problem)
  // Real damage is still there on a second look. Otherwise the disk has misread good data.
  if (!isUndamaged(files, options, refuse)) return refuse("Damaged", problem)
  return refuse(
    "Unusable",
    `the disk misread it once (${
      messageOf(cause)
    }), but all of it was good when read again: check the disk, and start ` +
      "the node again",
  )
}

const lockAndOpen = (files: Files, options: Options, refuse: Refuse): Directory => {
  if (options.start === "new" || options.start === "replaced") {
    mkdirSync(options.directory, { recursive: true, mode: 0o700 })
  } else if (sizeOf(options.directory) === undefined) {
    throw refuse(
      "Empty",
      `it does not exist. ${howToStart}`,
    )
  }
  const lock = tryLock(files)
  if ("heldBy" in lock) {
    throw refuse(
      "InUse",
      `process ${lock.heldBy} uses it; end that process, or give this node a directory of its own`,
    )
  }
  return closingOnError(lock, (it) => it.close(), () => {
    try {
      makePrivate(files)
      const opened = openLocked(files, options, refuse)
      return {
        ...opened,
        close: () => {
          try {
            opened.db.close()
            opened.marker.sync()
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
export const open = (options: Options): Directory => {
  const { directory } = options
  const refuse: Refuse = (reason, problem) => new DirectoryRefused({ directory, reason, problem })
  try {
    return lockAndOpen(filesOf(directory), options, refuse)
  } catch (cause) {
    throw cause instanceof DirectoryRefused ? cause : refuse("Unusable", explain(cause).problem)
  }
}
