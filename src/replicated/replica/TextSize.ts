/**
 * Measures the memory that texts take, and a long text while its parts pass by.
 *
 * @module
 */
import { isObject } from "../../model/storable/containers.ts"

/** V8 needs two bytes per character if any character is not in Latin-1. */
export const bytesOf = (text: string): number => /[^\0-\xff]/.test(text) ? 2 * text.length : text.length

/** About the bytes of a value's JSON without escapes, if each text in it is kept by itself. It takes no time per character. */
export const bytesIn = (json: unknown): number => {
  if (typeof json === "string") return bytesOf(json) + 2
  if (typeof json !== "object" || json === null) return 8
  let bytes = 2
  if (isObject(json)) { for (const name in json) bytes += name.length + 4 + bytesIn(json[name]) }
  else if (Array.isArray(json)) { for (const element of json) bytes += 1 + bytesIn(element) }
  return bytes
}

/** The size of the parts so far. */
export class TextSize {
  /** In UTF-16 units. */
  length = 0
  /** In memory. */
  bytes = 0

  /** Counts a part, and returns it. */
  readonly count = (part: string): string => {
    this.length += part.length
    this.bytes += bytesOf(part)
    return part
  }
}
