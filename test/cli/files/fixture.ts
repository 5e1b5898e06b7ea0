/** Files in memory. */
import { Buffer } from "node:buffer"
import { Array as Arr, type Schema } from "effect"
import { Columns } from "../../../src/cli/files/csv.ts"
import { open, type Reading } from "../../../src/cli/files/open.ts"
import { Shape } from "../../../src/cli/files/Shape.ts"
import { jsonSchemaOf } from "../../../src/replicated/machine/operator/jsonSchema.ts"

/** The rows of a file, with a text in place of each fault. It arrives in pieces of this many bytes. */
export const read = (
  { ast }: Schema.Top,
  file: string | Uint8Array,
  reading: Partial<Reading> = {},
  size = 7,
): ReadonlyArray<Schema.Json> => {
  const bytes = Arr.chunksOf(Buffer.from(file), size).map((chunk) => Uint8Array.from(chunk))
  const { entries } = open(bytes, Shape.of(jsonSchemaOf(ast)), { file: "-", ignore: [], ...reading })
  return Array.from(entries, (one) => "row" in one ? one.row : `${one.line} ${one.path.join(".")}: ${one.reason}`)
}

/** The export of rows, by a program that does not know their Schema. */
export const csvOf = (rows: ReadonlyArray<Schema.Json>): string => {
  const columns = new Columns([])
  rows.forEach((row) => columns.see(row))
  return Array.from(columns.linesOf(rows), (line) => `${line}\n`).join("")
}
