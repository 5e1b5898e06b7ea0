/**
 * Finds the line of the author's code from which an error came.
 *
 * @module
 */

const ownFolder = new URL("../../../../", import.meta.url).pathname

const isAuthors = (place: string): boolean =>
  !place.includes(ownFolder) && !/^(node|ext):|[\\/](node_modules|effect[\\/]\d[^\\/]*)[\\/]/.test(place)

/** Synod wraps some errors, so the innermost cause counts. */
const placeOf = (thrown: unknown, depth = 0): string | undefined => {
  if (!(thrown instanceof Error) || depth > 8) return undefined
  const frames = (thrown.stack ?? "").matchAll(/^ +at (?:.*? \()?(.+:\d+:\d+)\)?$/gm)
  return placeOf(thrown.cause, depth + 1) ?? Array.from(frames, ([, place = ""]) => place).find(isAuthors)
}

/** Adds the file and line to the words about an error, unless they are unknown or already there. */
export const withPlace = (words: string, thrown: unknown): string => {
  const place = placeOf(thrown)
  return place === undefined || words.includes(place) ? words : `${words}\nIt was thrown at ${place}`
}
