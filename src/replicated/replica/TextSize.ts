/**
 * Measures a text while its parts pass by.
 *
 * @module
 */

/** V8 needs two bytes per character if any character is not in Latin-1. */
export const bytesOf = (text: string): number => /[^\0-\xff]/.test(text) ? 2 * text.length : text.length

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
