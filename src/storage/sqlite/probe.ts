/**
 * Asks the system what is wrong with a directory. SQLite does not pass on the system's error: it calls a page that
 * cannot be read damaged, and reports a disk that is full, over quota or read-only as an "I/O error".
 *
 * @module
 */
import { fsyncSync, ftruncateSync, readSync, writeSync } from "node:fs"
import { messageOf } from "../../internal/messageOf.ts"
import { type Files, remove, sizeOf, withFile } from "./files.ts"

/** How many bytes to read at a time, and to write as a test: as many as a checkpoint writes. */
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
  { database, marker, unfinished, writeAheadLog }: Files,
  problem: string,
  run: (path: string) => void,
): Error | undefined => {
  for (const path of [database, writeAheadLog, marker, unfinished]) {
    const error = attempt(`"${path}" ${problem}`, () => {
      if (sizeOf(path) !== undefined) run(path)
    })
    if (error !== undefined) return error
  }
}

const writeWhole = (file: number, bytes: Uint8Array, position: number): void => {
  for (let from = 0; from < bytes.length;) {
    from += writeSync(file, bytes, from, bytes.length - from, position + from)
  }
}

/** Reads every file of the directory to its end. Returns the system's error if one cannot be read. */
export const readError = (files: Files): Error | undefined => {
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

/**
 * Writes one more file, and removes it. It writes where the database would grow, so that this also finds a limit on the
 * size of files. The file has a hole up to there.
 */
const writeMore = ({ database, trial }: Files): void => {
  try {
    withFile(trial, "w", (file) => {
      writeWhole(file, new Uint8Array(pieceLength), sizeOf(database) ?? 0)
      fsyncSync(file)
    })
  } finally {
    remove(trial)
  }
}

/** Tests whether the disk takes writes, and leaves everything unchanged. Returns the system's error if it does not. */
export const writeError = (files: Files): Error | undefined =>
  attemptEach(files, "cannot be written", rewrite) ??
    attempt(`"${files.directory}" cannot be written`, () => writeMore(files))
