/**
 * Explains errors of a disk, each with its cure.
 *
 * @module
 */
import { fsyncSync, ftruncateSync, readSync } from "node:fs"
import { Schema } from "effect"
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
    return new Error(`${problem}: ${messageOf(cause)}`, { cause })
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
  'check the disk, move the directory away, and start the node as "replaced" (synod serve --disk replaced): it recovers from the others'

/** What to do while a node is running. Its next start reads the whole disk, and knows more. */
export const cureOfDamageWhileRunning =
  "start the node again: it checks everything on the disk, and says what to do about any damage"

/** A part of most cures. For backups, another text replaces it. */
export const startAgain = "start the node again"

/** SQLite's messages about a damaged file. */
const malformed =
  /malformed|not a database|corrupt|unsupported file format|no such (table|column)|out of range|invalid utf/i

/** SQLite's code for a file that ends in the middle of a page. Its message is the same as for a disk that fails. */
const shortRead = 522

const isDamage = (cause: unknown): boolean =>
  cause instanceof Damage ||
  (cause instanceof Error && (malformed.test(cause.message) || ("errcode" in cause && cause.errcode === shortRead)))

const full = /disk is full|No space left|quota|system error -122\b/i

/** What to do, by the message of the system or SQLite. The first match counts. */
const cures: ReadonlyArray<readonly [words: RegExp, cure: string]> = [
  [full, `make room on the disk and ${startAgain}`],
  [/File too large/i, `raise the limit on the size of a file (ulimit -f), or make room on the disk, and ${startAgain}`],
  [
    /Read-only file system/i,
    `make the file system writable and ${startAgain}; the system itself makes one read-only when its disk fails, so check ` +
    "the disk first",
  ],
  [
    /readonly|read-only|permission|denied|not permitted|requires .* access/i,
    "let the node's user write the directory and the files in it",
  ],
  [/Too many open files/i, `raise the limit on open files (ulimit -n) and ${startAgain}`],
  // Linux has several codes for a disk that fails. Their words say little, and Node knows only some.
  [
    /(I\/O|input\/output) error|cannot be read|\b(os error |system error -)(6|19|61|74|110|117|121)\b|\bE(NXIO|NODEV|NODATA|BADMSG|TIMEDOUT|REMOTEIO)\b/i,
    `the data may be undamaged: check the disk (the system's log says more) and ${startAgain}, which checks all of the data`,
  ],
]

const cureOf = (problem: string): string =>
  cures.find(([words]) => words.test(problem))?.[1] ??
    "make sure that the directory is on a local disk and can be written"

/** What went wrong, and whether the data is damaged. */
export interface Explanation {
  readonly isDamage: boolean
  readonly problem: string
}

/**
 * Whether an error shows its cause. Errors of files have the system's code, such as EIO, and SQLite recognizes a full
 * disk.
 */
const isClear = (cause: unknown): boolean =>
  (cause instanceof Error && "code" in cause && /^E[A-Z]+$/.test(`${cause.code}`)) || full.test(messageOf(cause))

/**
 * Explains an error of the disk. If the error is unclear and the files are given, it asks the system, because a page
 * that could not be read need not be damaged.
 */
export const explain = (cause: unknown, files?: Files, whatIfDamaged: string = cureOfDamage): Explanation => {
  const asked = isClear(cause) ? undefined : files
  const unreadable = asked && readError(asked)
  if (unreadable === undefined && isDamage(cause)) {
    return { isDamage: true, problem: `${messageOf(cause)}; ${whatIfDamaged}` }
  }
  const problem = messageOf(unreadable ?? (asked && writeError(asked)) ?? cause)
  return { isDamage: false, problem: `${problem}; ${cureOf(problem)}` }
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
