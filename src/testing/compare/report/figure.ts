/**
 * Figures as text.
 *
 * @module
 */
import type { Cell, Column, Table } from "./Report.ts"

/** Enough decimals for three significant digits. A whole number has no decimals. */
const digitsFor = (figure: number): number => {
  if (Number.isInteger(figure)) return 0
  const magnitude = Math.floor(Math.log10(Math.abs(figure)))
  return Math.min(6, Math.max(0, 2 - magnitude))
}

/** A number with separated thousands and `digits` decimals. By default, it has at least three significant digits. */
export const formatNumber = (figure: number, digits: number = digitsFor(figure)): string =>
  figure.toLocaleString("en-US", { minimumFractionDigits: digits, maximumFractionDigits: digits })

/** A cell as text. A dash stands for a missing figure. */
export const formatCell = (cell: Cell, column: Column): string =>
  cell === null ? "–" : typeof cell === "string" ? cell : formatNumber(cell, column.digits)

/** A column's title with its unit. */
export const formatColumn = (column: Column): string =>
  column.unit === undefined ? column.title : `${column.title} (${column.unit})`

/** Whether each column holds figures. These are aligned right, and labels left. */
export const isNumeric = (table: Table): ReadonlyArray<boolean> =>
  table.columns.map((_, index) => table.rows.some((row) => typeof row[index] === "number"))

/** A duration in milliseconds, or in seconds from one second on. */
export const formatElapsed = (elapsedMs: number): string =>
  elapsedMs < 1_000 ? `${formatNumber(elapsedMs)} ms` : `${formatNumber(elapsedMs / 1_000, 1)} s`
