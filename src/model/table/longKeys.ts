/**
 * A key may be longer than any call. Its start is short, and says where it lies.
 *
 * @module
 */
import { isTuple, type Key, type Part } from "./Key.ts"

/** The most UTF-16 units of strings in the start of a key. */
const startLength = 4096

/** Whether the JSON of a key has more than so many characters. */
export const isLongerThan = (key: Key, length: number): boolean => {
  const parts: ReadonlyArray<Part> = isTuple(key) ? key : [key]
  // No unit takes more than six characters, and no number more than 24.
  const most = parts.reduce<number>((sum, part) => sum + (typeof part === "string" ? 6 * part.length : 24) + 4, 1)
  return most > length && JSON.stringify(key).length > length
}

const cut = ([part, ...rest]: readonly [Part, ...Array<Part>], length: number): readonly [Part, ...Array<Part>] => {
  if (typeof part === "string" && part.length >= length) return [part.slice(0, length)]
  const [next, ...others] = rest
  const left = length - (typeof part === "string" ? part.length : 0)
  return next === undefined ? [part] : [part, ...cut([next, ...others], left)]
}

/** The start of a key. All keys with the same start follow each other, and none of them is lower than it. */
export const startOf = (key: Key): Key => isTuple(key) ? cut(key, startLength) : cut([key], startLength)[0]
