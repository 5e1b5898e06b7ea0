/**
 * Splits a text into cells: as CSV, as Markdown, or at white space.
 *
 * @module
 */
import { Array, Result } from "effect"
import { recordsIn } from "../../../internal/csv.ts"
import { Unreadable } from "../../../internal/spreadsheet.ts"
import { unit } from "./figures.ts"
import { cellOf, type Grid, type Line } from "./Table.ts"

const gridOf = (delimiter: string, rows: ReadonlyArray<ReadonlyArray<string>>, firstRow = 0): Grid => ({
  delimiter,
  lines: rows
    .map((texts, row) =>
      texts.map((text, column) => cellOf(text, firstRow + row, column)).filter(({ text }) => text !== "")
    )
    .filter(Array.isArrayNonEmpty),
})

/** The cells between delimiters, or what is wrong with their quotes. */
export const delimited = (text: string, delimiter: string): Result.Result<Grid, string> => {
  // A space beside the quotes of a cell would make them part of its text.
  const [edge, blanks] = [`[\\n${delimiter}]`, `[^\\S\\n${delimiter}]*`]
  const quoted = new RegExp(`(?<=^|${edge})${blanks}("(?:[^"]|"")*")${blanks}(?=$|${edge})`, "g")
  try {
    const dialect = { delimiter, quoting: "csv", isSpaced: false, endsInLf: false } as const
    const records = [...recordsIn([text.replace(quoted, "$1")], dialect, 1)]
    return Result.succeed(gridOf(delimiter, records.map(({ cells }) => cells.map(({ text }) => text))))
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error
    return Result.fail(error.message)
  }
}

/** A line such as `|---|--:|`. */
const isRule = (line: string): boolean => /^[-=\s|:+]+$/.test(line) && /[-=]/.test(line)

const withoutMarkup = (cell: string): string =>
  cell.trim().replace(/^(\*{1,3}|_{1,3}|`)(.+)\1$/, "$2").replace(/^\[(.+)\]\(\S*\)$/, "$1")
    .replace(/<br ?\/?>|&nbsp;/g, " ").replace(/\\([\p{P}\p{S}])/gu, "$1")

/** Each table of a Markdown page, with the last line of text above it. */
export const markdown = (text: string): ReadonlyArray<Grid> => {
  const lines = [...text.split("\n"), ""]
  const isRow = (line = "") => line.includes("|")
  return lines.flatMap((line, start) => {
    if (!isRow(line) || isRow(lines[start - 1])) return []
    const block = lines.slice(start, lines.findIndex((line, index) => index > start && !isRow(line)))
    if (!block.some(isRule)) return []
    const hasBorder = block.some((row) => isRule(row) && /^\s*\|/.test(row))
    const split = (row: string) => (hasBorder ? row.replace(/^\s*\|/, "") : row).split(/(?<!\\)\|/).map(withoutMarkup)
    const caption = Math.max(0, lines.slice(0, start).findLastIndex((line) => line.trim() !== ""))
    const above = lines.slice(caption, start).map((line) => isRow(line) ? [] : [line])
    return [gridOf("|", [...above, ...block.map((row) => isRule(row) ? [] : split(row))], caption)]
  })
}

/** Cells that may contain single spaces, and cells that contain none but before a unit. Either may be in quotes. */
const spacings = [
  /"([^"]*)"|\S+(?:[^\S\t]\S+)*/g,
  new RegExp(String.raw`"([^"]*)"|\S+(?:(?:(?<=\d)\s${unit}|\s\(${unit}\))(?!\S))?`, "g"),
]

/**
 * The two ways to split at white space. A line that is indented past the first word below it begins with an empty cell.
 * Comments at the top count as text, because the header is often one of them.
 */
export const spaced = (text: string): ReadonlyArray<Grid> => {
  const all = text.split("\n")
  const start = all.findIndex((line) => /^\s*[^#\s]/.test(line))
  const lines = all.map((line, row) =>
    isRule(line) ? "" : line.replace(row < start ? /^\s*#+ ?/ : /(^|\s)#(\s.*|$)|^#.*/, "")
  )
  const isIndented = (line: string, row: number) => {
    const firstBelow = /^\s*\S+/.exec(lines[row + 1] || lines[row + 2] || "")?.[0]
    return firstBelow !== undefined && line.search(/\S/) >= firstBelow.length
  }
  const splitBy = (cell: RegExp) => (line: string, row: number) => [
    ...isIndented(line, row) ? [""] : [],
    ...line.matchAll(cell).map(([whole, quoted]) => quoted ?? whole),
  ]
  return spacings.map((cell) => gridOf(" ", lines.map(splitBy(cell))))
}

/** The cells of a line one after another, from this column on. */
export const packed = (line: Line, start = 0): Line =>
  Array.map(line, (cell, index) => ({ ...cell, column: start + index }))
