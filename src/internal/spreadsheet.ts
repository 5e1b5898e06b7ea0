/**
 * What all readers of spreadsheets' files must know.
 *
 * @module
 */

/** The name of a column, which counts from 0, as a spreadsheet shows it. */
export const letters = (column: number): string =>
  (column < 26 ? "" : letters(Math.floor(column / 26) - 1)) + String.fromCharCode(65 + column % 26)

/** A decimal mark. */
export type Mark = "." | ","

/** A mark before exactly three digits may separate thousands. */
export const ambiguous = /^[1-9]\d{0,2}[.,]\d{3}$/

/** The text of a cell, and whether quotes or backslashes have shown that it is meant as a text. */
export interface Cell {
  readonly text: string
  readonly isQuoted: boolean
}

/** A value cannot be read, or a whole file. The message has the cause and the cure. */
export class Unreadable extends Error {
  readonly path: Array<string | number> = []
}

/** The longest text of one row in a file. A quote that is never closed would otherwise fill the memory. */
export const maxRecordLength: number = 2 ** 22

/** The error for a longer one. */
export const tooLong = (line: number): Unreadable =>
  new Unreadable(`the row on line ${line} has over ${maxRecordLength} characters. Check its quotes, and --format`)

/** How many lines end in a text. */
export const breaksIn = (text: string): number => text.match(/\r\n?|\n/g)?.length ?? 0
