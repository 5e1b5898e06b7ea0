/**
 * The CRC-32 of a text whose beginning is known last.
 *
 * A CRC is the remainder of a polynomial over GF(2). Appending n bytes multiplies it by x^8n, so the checksums of two texts
 * give that of both, as in zlib's `crc32_combine`. The highest bit of a number is the coefficient of x^0.
 *
 * @module
 */
import { crc32OfBytes } from "../../internal/hashes.ts"

/** The CRC-32 of a text in UTF-8, and the number of its bytes. */
export interface Checksum {
  readonly crc: number
  readonly bytes: number
}

/** The checksum of the empty text. */
export const none: Checksum = { crc: 0, bytes: 0 }

const encoder = new TextEncoder()

/** The checksum of a text. */
export const of = (text: string): Checksum => {
  const encoded = encoder.encode(text)
  return { crc: crc32OfBytes(encoded, none.crc), bytes: encoded.length }
}

const generator = 0xedb88320
const xToThe8 = 1 << 23

/** The product of two polynomials, modulo the generator. */
const times = (a: number, b: number): number => {
  let product = 0
  for (let [rest, term] = [a, b]; rest !== 0; rest <<= 1) {
    if (rest < 0) product ^= term
    term = term & 1 ? term >>> 1 ^ generator : term >>> 1
  }
  return product
}

/** The checksum of one text followed by another. */
export const join = (first: Checksum, second: Checksum): Checksum => {
  let { crc } = first
  for (let [left, power] = [second.bytes, xToThe8]; left > 0; left = Math.floor(left / 2)) {
    if (left % 2 === 1) crc = times(power, crc)
    power = times(power, power)
  }
  return { crc: crc ^ second.crc, bytes: first.bytes + second.bytes }
}
