/**
 * Explains errors of a disk, each with its cure.
 *
 * @module
 */
import { fsyncSync, ftruncateSync, readSync } from "node:fs"
import { Schema } from "effect"
import { codeFor, codeOf } from "../../internal/codeOf.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { dataIn, type Files, remove, sizeOf, withFile, writeWhole } from "./files.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Asks the system what is wrong with a directory. SQLite does not pass on the system's error: it calls a page that
// cannot be read damaged, and reports a disk that is full, over quota or read-only as an "I/O error".

/** How many bytes to read at a time, and to write as a test. */
const pieceLength = 1_048_576

/** Runs something with a file. If it fails, returns the error of the system. */
const attempt = (problem: string, run: () => void): Error | undefined => {
  try {
    run()
  } catch (cause) {
    return Object.assign(new Error(`${problem}: ${messageOf(cause)}`, { cause }), { code: diskCodeOf(cause) })
  }
}

/** Does this with each file that exists, until the first error. */
const attemptEach = (
  files: Files,
  problem: string,
  run: (path: string) => void,
): Error | undefined => {
  const paths = [files.unfinished]
  const unlisted = attempt(`"${files.directory}" ${problem}`, () => paths.push(...dataIn(files)))
  if (unlisted !== undefined) return unlisted
  for (const path of paths) {
    const error = attempt(`"${path}" ${problem}`, () => {
      if (sizeOf(path) !== undefined) run(path)
    })
    if (error !== undefined) return error
  }
}

/** Reads every file of the directory to its end. Returns the system's error if one cannot be read. */
const readError = (files: Files): Error | undefined => {
  const piece = new Uint8Array(pieceLength)
  return attemptEach(files, "cannot be read", (path) =>
    withFile(path, "r", (file) => {
      while (readSync(file, piece) > 0);
    }))
}

/** Rewrites the first byte of a file without changing it. An empty file stays empty. */
const rewrite = (path: string): void =>
  withFile(path, "r+", (file) => {
    const byte = new Uint8Array(1)
    const isEmpty = readSync(file, byte, 0, 1, 0) === 0
    writeWhole(file, byte, 0)
    if (isEmpty) ftruncateSync(file)
    fsyncSync(file)
  })

/** Writes one more file, and removes it. Throws if there is no room. */
export const writeMore = ({ probe }: Files): void => {
  try {
    withFile(probe, "w", (file) => {
      writeWhole(file, new Uint8Array(pieceLength), 0)
      fsyncSync(file)
    })
  } finally {
    remove(probe)
  }
}

/** Tests whether the disk takes writes, and leaves everything unchanged. Returns the system's error if it does not. */
export const writeError = (files: Files): Error | undefined =>
  attemptEach(files, "cannot be written", rewrite) ??
    attempt(`"${files.directory}" cannot be written`, () => writeMore(files))

// ---------------------------------------------------------------------------------------------------------------------
// Errors and their cures.

/** The stored data is not what was synced. */
export class Damage extends Error {
  override readonly name = "Damage"
}

/** Damage that ends when somebody puts a folder back. */
export class Missing extends Damage {}

/** What to do about a damaged disk. */
export const cureOfDamage =
  'check the disk, move the directory away, and start the node as "replaced" (synod serve --disk replaced): it recovers from the others' +
  ". If the cluster has no other node, restore a backup (synod restore)"

/** What to do about a damaged copy of a directory, which no other node repairs. */
export const cureOfCopy = "use another copy, or one of another node"

/** What to do while a node is running. Its next start reads the whole disk, and knows more. */
export const cureOfDamageWhileRunning =
  "start the node again: it checks everything on the disk, and says what to do about any damage"

/** A part of most cures. For backups, another text replaces it. */
export const startAgain = "start the node again"

/** The status of RocksDB, behind the name of the operation that has failed. Both come before any path. */
const rocksStatus = /^(?:[A-Za-z ]+ failed: |Failed to [a-z ]+: )*(?:(Corruption)|IO error): (.*)/s

/** RocksDB has no codes. Its errors begin with a status, and those of the system end with the system's words. */
const rocksCodeOf = (message: string): string | undefined => {
  const [, status, rest] = rocksStatus.exec(message) ?? []
  const system = codeFor(message.replace(/.*: /s, ""))
  // The file of options has no checksum, so damage shows only as an option that makes no sense.
  if (message.startsWith("Failed to load persisted column family options")) return system ?? "Corruption"
  if (message.startsWith("Read-only open failed: a file this open needed was already gone")) return "Corruption"
  // A file of long texts is opened only when one of them is read.
  if (rest?.startsWith("No such file or directory: While open a file for random read")) return "Corruption"
  return rest && (status ?? system ?? "EIO")
}

const diskCodeOf = (cause: unknown): string =>
  cause instanceof Error && ["NotCapable", "PermissionDenied"].includes(cause.name)
    ? "EACCES"
    : rocksCodeOf(messageOf(cause)) ?? codeOf(cause)

/** On Deno 2.9.6, some errors of SQLite have no number, but each begins with fixed words. */
const damaged = [
  "Corruption",
  "database disk image is malformed",
  "malformed database schema",
  "file is not a database",
  "unsupported file format",
  "no such table",
  "no such column",
]

/** SQLite's code for a file that ends in the middle of a page. Its message is the same as for a disk that fails. */
const shortRead = 522

const isDamage = (cause: unknown): boolean =>
  cause instanceof Damage || damaged.includes(diskCodeOf(cause)) ||
  (cause instanceof Error && "errcode" in cause && cause.errcode === shortRead)

const describeDamage = (cause: unknown): string => {
  // The binding's further advice is for a database that another process is writing.
  const detail = messageOf(cause).replace(/\. If another process is actively writing.*/s, "")
  if (diskCodeOf(cause) === "Corruption") return `a file of its rows is damaged or missing (${detail})`
  return cause instanceof Damage ? detail : `its database is damaged (${detail})`
}

const isFull = "database or disk is full"

const checkDisk =
  `the data may be undamaged: check the disk (the system's log says more) and ${startAgain}, which checks all of the data`

/** What to do, by the code of the system or the words of SQLite. */
const cures: ReadonlyArray<readonly [codes: ReadonlyArray<string>, cure: string]> = [
  [["ENOSPC", "EDQUOT", isFull], `make room on the disk and ${startAgain}`],
  [["EFBIG"], `raise the limit on the size of a file (ulimit -f), or make room on the disk, and ${startAgain}`],
  [
    ["EROFS"],
    `make the file system writable and ${startAgain}; the system itself makes one read-only when its disk fails, so check ` +
    "the disk first",
  ],
  [
    ["EACCES", "EPERM", "attempt to write a readonly database", "access permission denied"],
    "let the node's user write the directory and the files in it",
  ],
  [["EMFILE", "ENFILE"], `raise the limit on open files (ulimit -n) and ${startAgain}`],
  // Linux has several codes for a disk that fails.
  [["EIO", "ENXIO", "ENODEV", "ENODATA", "EBADMSG", "ETIMEDOUT", "EUCLEAN", "EREMOTEIO", "disk I/O error"], checkDisk],
]

const cureOf = (cause: unknown): string | undefined => cures.find(([codes]) => codes.includes(diskCodeOf(cause)))?.[1]

/** What went wrong, and whether the data is damaged. */
export interface Explanation {
  readonly isDamage: boolean
  readonly problem: string
}

/**
 * Whether an error shows its cause. Errors of files have the system's code, such as EIO, and SQLite recognizes a full
 * disk.
 */
const isClear = (cause: unknown): boolean => /^E[A-Z]+$/.test(diskCodeOf(cause)) || codeOf(cause) === isFull

/**
 * Explains an error of the disk. If the error is unclear and the files are given, it asks the system, because a page
 * that could not be read need not be damaged.
 */
export const explain = (cause: unknown, files?: Files, whatIfDamaged: string = cureOfDamage): Explanation => {
  const asked = isClear(cause) ? undefined : files
  const unreadable = asked && readError(asked)
  if (unreadable !== undefined) {
    return { isDamage: false, problem: `${unreadable.message}; ${cureOf(unreadable) ?? checkDisk}` }
  }
  if (isDamage(cause)) return { isDamage: true, problem: `${describeDamage(cause)}; ${whatIfDamaged}` }
  const error = (asked && writeError(asked)) ?? cause
  const cure = cureOf(error) ??
    "make sure that the directory is on a local disk and can be written"
  return { isDamage: false, problem: `${messageOf(error)}; ${cure}` }
}

/** Why the directory is refused. docs/monitoring.md#disk-errors says what to do about each reason. */
export const Reason = Schema.Literals(["InUse", "Empty", "NotEmpty", "NotOurs", "TooNew", "Damaged", "Unusable"])
export type Reason = typeof Reason.Type

/**
 * A node cannot start on this directory. `problem` names the fault and the cure. Nothing in the directory was changed.
 */
export class DirectoryRefused extends Schema.TaggedError<DirectoryRefused>()("DirectoryRefused", {
  directory: Schema.String,
  reason: Reason,
  problem: Schema.String,
}) {
  override get message(): string {
    return `cannot start on the directory "${this.directory}": ${this.problem}`
  }
}
