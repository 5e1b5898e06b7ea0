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
