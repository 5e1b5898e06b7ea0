/**
 * In V8, a part of a string keeps the whole string in memory. So a row with the title of a page would keep that page, and no
 * limit would count it.
 *
 * @module
 */

/** V8 hashes a longer string by its length alone, which makes a look-up slow. A table with many such strings moves to the disk. */
export const maxHashedLength = 16_383

/** V8 copies a shorter part. */
const minSharedLength = 13

const empty: object = Object.create(null)

/** Detaches a string, in place, from the one that it was cut from. V8 does that when it looks up a property of that name. */
export const unshared = (text: string): string => {
  if (text.length >= minSharedLength && text.length <= maxHashedLength) Reflect.has(empty, text)
  return text
}

/** Detaches each string in a JSON value. Returns false as soon as one is too long for that. */
export const unshareAll = (json: unknown): boolean =>
  typeof json === "string"
    ? unshared(json).length <= maxHashedLength
    : typeof json !== "object" || json === null || Object.values(json).every(unshareAll)
