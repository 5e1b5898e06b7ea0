/**
 * Puts executions and jobs into words. Their names, ids, values and errors are text of others, so they are always escaped.
 *
 * @module
 */
import { Duration } from "effect"
import { markdownTable } from "markdown-table"
import { escape, escapeLines } from "../output.ts"

/** A table. Its first row is the head. */
export const tableOf = (rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  markdownTable(rows.map((row) => row.map(escape)))

/** Named values, one below the other. It leaves out those that are `null`. */
export const fieldsOf = (fields: { readonly [name: string]: string | null }): string => {
  const width = Math.max(...Object.keys(fields).map((name) => name.length)) + 2
  const indented = (value: string) => escapeLines(value.trimEnd()).replaceAll("\n", `\n${" ".repeat(width)}`)
  return Object.entries(fields)
    .flatMap(([name, value]) => value === null ? [] : [name.padEnd(width) + indented(value)])
    .join("\n")
}

/** An age in its two largest units, as in "3h 5m". A negative one is a time still to wait. */
export const ageOf = (ageMs: number | null): string => {
  if (ageMs === null) return "unknown"
  const seconds = Math.round(Math.abs(ageMs) / 1000)
  const words = seconds === 0 ? "0s" : Duration.format(Duration.seconds(seconds)).split(" ", 2).join(" ")
  return ageMs < 0 ? `due in ${words}` : words
}

const cellLength = 80

/** The start of a text, for a table. */
export const startOf = (text: string | null): string => {
  if (text === null) return ""
  const [line = ""] = text.split("\n", 1)
  return line.length > cellLength ? `${line.slice(0, cellLength - 1).toWellFormed()}…` : line
}
