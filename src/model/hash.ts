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

export const ofText = (text: string): number => {
  let hash = text.length + 1
  for (let index = 0; index < text.length; index++) hash = step(hash, text.charCodeAt(index))
  return mix(hash)
}

/** JSON has no -0, so it counts as 0. */
export const ofNumber = (value: number): number =>
  Number.isSafeInteger(value) ? chain(value / 2 ** 32 | 0, value | 0) ^ (value < 0 ? 1 : 0) : ofText(`${value}`)

/** A factor for a hash. It is odd, so the product loses no bit. */
export const weight = (hash: number): number => mix(hash + 0x9e3779b9 | 0) | 1
