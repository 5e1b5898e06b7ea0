/**
 * The round trips that a file states, whatever its shape. Each keeps its cell, so that an error can name the place.
 *
 * @module
 */
import { Array } from "effect"
import { letters, type Mark } from "../../../internal/spreadsheet.ts"
import { keyOf } from "../Topology.ts"

/** A cell that is not empty. Rows and columns count from 0. */
export interface Cell {
  readonly row: number
  readonly column: number
  readonly text: string
  /** A key that all spellings of its region share. */
  readonly key: string
  /** The file that holds the cell, if there are several files. */
  readonly file?: string
}

/** The cells of a row that are not empty. */
export type Line = Array.NonEmptyReadonlyArray<Cell>

/** A text, split into cells in one way. */
export interface Grid {
  /** With `" "`, an empty cell leaves no trace. */
  readonly delimiter: string
  readonly lines: ReadonlyArray<Line>
}

/** A cell from one region to another. */
export interface Entry {
  readonly from: Cell
  readonly to: Cell
  readonly cell: Cell
}

/** Regions, and the cells between them. */
export interface Table {
  /** The words above the figures, which may name their unit. */
  readonly title: ReadonlyArray<Cell>
  /** Each region once, in order. */
  readonly regions: ReadonlyArray<Cell>
  readonly entries: ReadonlyArray<Entry>
  /** The decimal mark, unless the figures show another. */
  readonly mark: Mark | undefined
  /** The names of the rows and the columns, if it is one matrix. */
  readonly sides?: { readonly down: ReadonlyArray<Cell>; readonly across: ReadonlyArray<Cell> }
}

/** Each names its place and its cure. */
export type Problems = ReadonlyArray<string>

/** The place of a cell, as a spreadsheet shows it. */
export const placeOf = ({ column, file, row }: Cell): string =>
  file === undefined ? `row ${row + 1}, column ${letters(column)}` : `${file}, line ${row + 1}`

/** The region that a text names. A header may add the unit. */
export const regionIn = (text: string): string => text.replace(/(?<=\S) ?[([]ms[)\]]$/i, "")

/** The key of that region. AWS's "Europe (Ireland) eu-west-1" is the same as "eu-west-1". */
export const keyIn = (text: string): string => keyOf(regionIn(text).replace(/^.+\) (?=[a-z]{2}(-[a-z]+)+-\d$)/, ""))

/** White space, and the invisible characters that would steer a terminal or turn the text around. */
const spaces = /[\s\p{Cc}\u200B\u200E\u200F\u202A-\u202E\u2066-\u2069]+/gu

/** A cell, with its text on one line. */
export const cellOf = (written: string, row: number, column: number): Cell => {
  const text = written.replace(spaces, " ").trim()
  return { row, column, text, key: keyIn(text) }
}

/** The cell that names the same region as another. */
export const sameIn = (cells: ReadonlyArray<Cell>, { key }: Cell): Cell | undefined =>
  cells.find((cell) => cell.key === key)

/** The first cell that names each region. */
export const distinct = (cells: ReadonlyArray<Cell>): ReadonlyArray<Cell> =>
  Array.dedupeWith(cells, (one, other) => one.key === other.key)

/** Commas between the cells speak for a decimal point. */
export const markOf = ({ delimiter }: Grid): Mark | undefined => delimiter === "," ? "." : undefined

/** What to do with a cell that has no heading. */
export const cureOfStray = ({ delimiter }: Grid): string =>
  delimiter === "," ? 'Remove it, or put a decimal comma in quotes: "80,5"' : "Remove it, or name one"
