/**
 * Tells errors apart. A message may quote a path, and a path may contain any words, so nothing may search a message.
 *
 * @module
 */
import { Predicate } from "effect"
import { messageOf } from "./messageOf.ts"

/** Errors for which Deno, Node or RocksDB may have only the system's words, or only its number on Linux. */
const known: ReadonlyArray<readonly [code: string, words: string, number: number]> = [
  ["EPERM", "Operation not permitted", 1],
  ["ENOENT", "No such file or directory", 2],
  ["EIO", "Input/output error", 5],
  ["ENXIO", "No such device or address", 6],
  ["EACCES", "Permission denied", 13],
  ["ENODEV", "No such device", 19],
  ["ENFILE", "Too many open files in system", 23],
  ["EMFILE", "Too many open files", 24],
  ["EFBIG", "File too large", 27],
  ["ENOSPC", "No space left on device", 28],
  ["EROFS", "Read-only file system", 30],
  ["ENODATA", "No data available", 61],
  ["EBADMSG", "Bad message", 74],
  ["ETIMEDOUT", "Connection timed out", 110],
  ["EUCLEAN", "Structure needs cleaning", 117],
  ["EREMOTEIO", "Remote I/O error", 121],
  ["EDQUOT", "Disk quota exceeded", 122],
]

/** The code of the system's error that has exactly these words. */
export const codeFor = (text: string): string | undefined =>
  known.find(([, words, number]) => text === words || text === `Unknown system error -${number}`)?.[0]

/** The system's code of an error, such as `ENOSPC`. For any other error, the fixed words before its details. */
export const codeOf = (cause: unknown): string => {
  if (Predicate.hasProperty(cause, "code") && /^E[A-Z]+$/.test(`${cause.code}`)) return `${cause.code}`
  const words = messageOf(cause).replace(/(: | \().*/s, "")
  return codeFor(words) ?? words
}
