/**
 * Tables for a terminal. They stand apart from other output because `string-width` takes 60 ms to load, and a node prints none.
 *
 * @module
 */
import { markdownTable } from "markdown-table"
import stringWidth from "string-width"
import { escape } from "../internal/escape.ts"

/** A table whose first row is the head. Its cells are text of others, so they are escaped. */
export const tableOf = (rows: ReadonlyArray<ReadonlyArray<string>>, show: (cell: string) => string = escape): string =>
  markdownTable(rows.map((row) => row.map(show)), { stringLength: stringWidth })
