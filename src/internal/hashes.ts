/**
 * Computes SHA-256 and CRC-32, for folders whose code must be pure.
 *
 * @module
 */
import type { Hash } from "node:crypto"
import CRC32 from "crc-32"
import { builtin, hasBuiltins } from "./builtin.ts"

const { createHash } = builtin("node:crypto")
const zlib = builtin("node:zlib")

/** The SHA-256 of a text in UTF-8, which may come in parts. */
export class Sha256 {
  private readonly hash: Hash = createHash("sha256")

  add(part: string): void {
    this.hash.update(part)
  }

  /** Ends the text, and returns its hash as hexadecimal digits. */
  hex(): string {
    return this.hash.digest("hex")
  }
}

/** The CRC-32 of a text in UTF-8. `before` is that of all text before it. */
export const crc32 = (text: string, before: number): number => zlib.crc32(text, before)

/** The CRC-32 of bytes, as a signed number. It also works in a web page, more slowly. */
export const crc32OfBytes = (bytes: Uint8Array, before: number): number =>
  hasBuiltins ? zlib.crc32(bytes, before >>> 0) | 0 : CRC32.buf(bytes, before)

/** The SHA-256 of a text. */
export const hexDigestOf = (text: string): string => {
  const hash = new Sha256()
  hash.add(text)
  return hash.hex()
}
