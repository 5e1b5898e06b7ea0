/**
 * The files in which Linux describes itself and its processes (proc(5)).
 *
 * @module
 */
import type { Buffer } from "node:buffer"
import { readFileSync } from "node:fs"

/** Reads a file under /proc. `undefined` if its process is gone, or the system is not Linux. */
export const readProc = (file: string): Buffer | undefined => {
  try {
    return readFileSync(`/proc/${file}`)
  } catch {
    return undefined
  }
}

/** Finds a pattern in such a file, if there is one. */
export const findInProc = (file: string, pattern: RegExp): RegExpMatchArray | undefined =>
  readProc(file)?.toString().match(pattern) ?? undefined

/** Splits such a file into its texts. Each is followed by a zero byte. */
export function* textsIn(bytes: Uint8Array = new Uint8Array()): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length;) {
    const end = bytes.indexOf(0, from)
    const text = bytes.subarray(from, end < 0 ? undefined : end)
    yield text
    from += text.length + 1
  }
}
