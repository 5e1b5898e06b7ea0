/**
 * Turns the bytes of a file into text, without holding all of either.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { breaksIn, Unreadable } from "../../internal/spreadsheet.ts"
import { encodingOf } from "../../internal/text.ts"

/** Bytes that can be read more than once. */
export type Bytes = Iterable<Uint8Array>

/** The text in pieces, without a byte-order mark. */
export function* decode(bytes: Bytes, encoding: string, fatal = false): Generator<string> {
  // Deno 2.9.6 would also drop a U+FEFF that begins a later chunk.
  const decoder = new TextDecoder(encoding, { fatal, ignoreBOM: true })
  let hasBegun = false
  for (const chunk of bytes) {
    const text = decoder.decode(chunk, { stream: true })
    yield hasBegun ? text : text.replace(/^\uFEFF/, "")
    hasBegun ||= text !== ""
  }
  yield decoder.decode()
}

const isIn = (bytes: Bytes, encoding: string): boolean => {
  try {
    return decode(bytes, encoding, true).every(() => true)
  } catch (error) {
    if (error instanceof TypeError) return false
    throw error
  }
}

const firstGarbledLine = (bytes: Bytes, encoding: string): number => {
  let line = 1
  for (const text of decode(bytes, encoding)) {
    line += breaksIn(text.replace(/\uFFFD.*|\r$/s, ""))
    if (text.includes("\uFFFD")) break
  }
  return line
}

/** Letters of UTF-8, except those that "ß" and a quotation mark of Windows-1252 make by chance. */
const beyondAscii = /[\u0080-\u07BF\u0800-\uFFFC]/

/** Excel's two formats, gzip and zstd. */
const binary = ["504b0304", "d0cf11e0", "1f8b", "28b52ffd"]

/** The encoding of a file. A text that is not Unicode counts as Windows-1252. Throws an `Unreadable`. */
export const encodingIn = (bytes: Bytes, given: string | undefined): string => {
  const start = Buffer.concat(Iterator.from(bytes).take(4).map((chunk) => chunk.subarray(0, 4)).toArray())
  if (binary.some((mark) => start.toString("hex").startsWith(mark))) {
    throw new Unreadable("it is a workbook, or compressed. Save the sheet as CSV, or unpack the file")
  }
  const encoding = given ?? encodingOf(start)
  if (isIn(bytes, encoding)) return encoding
  if (given === undefined && encoding === "utf-8" && start[0] !== 0xEF) {
    if (!decode(bytes, encoding).some((text) => beyondAscii.test(text))) return "windows-1252"
  }
  const line = firstGarbledLine(bytes, encoding)
  throw new Unreadable(`line ${line} is not in ${encoding}. Save the whole file as UTF-8, or pass its --encoding`)
}
