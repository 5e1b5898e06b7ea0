/**
 * Asks the system what is wrong with a directory. SQLite does not pass on the system's error: it calls a page that
 * cannot be read damaged, and reports a disk that is full, over quota or read-only as an "I/O error".
 *
 * @module
 */
import { fsyncSync, ftruncateSync, readSync } from "node:fs"
import { messageOf } from "../../internal/messageOf.ts"
import { dataIn, type Files, remove, sizeOf, withFile, writeWhole } from "./files.ts"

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

/** Writes one more file, and removes it. Throws if there is no room. */
export const writeMore = ({ trial }: Files): void => {
  try {
    withFile(trial, "w", (file) => {
      writeWhole(file, new Uint8Array(pieceLength), 0)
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
