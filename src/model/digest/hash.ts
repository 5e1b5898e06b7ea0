/**
 * 32-bit hashes that are the same in every version. They detect accidents, not forgeries.
 *
 * @module
 */

/** Spreads each bit over all others: the finalizer of MurmurHash3. */
export const mix = (value: number): number => {
  const first = Math.imul(value ^ value >>> 16, 0x85ebca6b)
  const second = Math.imul(first ^ first >>> 13, 0xc2b2ae35)
  return second ^ second >>> 16
}

/** Extends a hash by a value. The order of values matters. */
export const chain = (hash: number, value: number): number => mix(Math.imul(hash, 0x01000193) + value + 1 | 0)

const step = (hash: number, word: number): number => Math.imul((hash << 13 | hash >>> 19) ^ word, 0x9e3779b1)

/** From this length on, it is faster to let the runtime copy a text, and to read that word by word. */
const longText = 32

const encoder = new TextEncoder()
const bytes = new Uint8Array(4096 + 8)
const [room, words] = [bytes.subarray(0, 4096), new DataView(bytes.buffer)]

const ofLongText = (text: string): number => {
  // The processor runs two lanes side by side.
  let one = text.length
  let other = 0
  for (let rest = text; rest !== "";) {
    const { read, written } = encoder.encodeInto(rest, room)
    words.setFloat64(written, 0)
    for (let at = 0; at < written; at += 8) {
      one = step(one, words.getInt32(at, true))
      other = step(other, words.getInt32(at + 4, true))
    }
    rest = rest.slice(read)
  }
  return mix(mix(one) + other | 0)
}

export const ofText = (text: string): number => {
  if (text.length >= longText) return ofLongText(text)
  let hash = text.length + 1
  for (let index = 0; index < text.length; index++) hash = step(hash, text.charCodeAt(index))
  return mix(hash)
}

/** JSON has no -0, so it counts as 0. */
export const ofNumber = (value: number): number =>
  Number.isSafeInteger(value) ? chain(value / 2 ** 32 | 0, value | 0) ^ (value < 0 ? 1 : 0) : ofText(`${value}`)

/** A factor for a hash. It is odd, so the product loses no bit. */
export const weight = (hash: number): number => mix(hash + 0x9e3779b9 | 0) | 1
