/**
 * In V8, a part of a string keeps the whole string in memory. So a row with the title of a page would keep that page, and no
 * limit would count it.
 *
 * @module
 */

/** V8 hashes a longer string by its length alone, which makes a look-up slow. A table with many such strings moves to the disk. */
const maxLength = 16_383

const empty: object = Object.create(null)

/** Gives a string memory of its own, for all that refer to it. V8 does that when it looks up a property of that name. */
export const unshared = (text: string): string => {
  if (text.length <= maxLength) Reflect.has(empty, text)
  return text
}
