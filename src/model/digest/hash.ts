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

/** FNV-1a over UTF-16 units. */
export const ofText = (text: string): number => {
  let hash = 0x811c9dc5
  for (let index = 0; index < text.length; index++) hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193)
  return mix(hash)
}

/** JSON has no -0, so it counts as 0. */
export const ofNumber = (value: number): number =>
  Number.isSafeInteger(value) ? chain(value / 2 ** 32 | 0, value | 0) ^ (value < 0 ? 1 : 0) : ofText(`${value}`)

/** A factor for a hash. It is odd, so the product loses no bit. */
export const weight = (hash: number): number => mix(hash + 0x9e3779b9 | 0) | 1
