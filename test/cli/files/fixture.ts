/** Files in memory. */
import { Buffer } from "node:buffer"
import type { Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import { Columns } from "../../../src/cli/files/csv.ts"
import type { Fault } from "../../../src/cli/files/Fault.ts"
import { open, type Reading } from "../../../src/cli/files/open.ts"
import { Shape } from "../../../src/cli/files/Shape.ts"
import { Unreadable } from "../../../src/internal/spreadsheet.ts"
import { jsonSchemaOf } from "../../../src/replicated/machine/operator/jsonSchema.ts"

export const opened = ({ ast }: Schema.Top, file: string | Uint8Array, reading: Partial<Reading>, size: number) => {
  const all = Buffer.from(file)
  const bytes = Array.from(
    { length: Math.ceil(all.length / size) },
    (_, at) => all.subarray(at * size, (at + 1) * size),
  )
  return open(bytes, shapeOf(ast), { file: "-", ignore: [], ...reading })
}

const shapeOf = memoize((ast: SchemaAST.AST) => Shape.of(jsonSchemaOf(ast)))
const inWords = ({ line, path, reason }: Fault) => `${line} ${path.join(".")}: ${reason}`

/** The rows of a file, with a text in place of each fault. It arrives in pieces of this many bytes. */
export const read = (
  schema: Schema.Top,
  file: string | Uint8Array,
  reading: Partial<Reading> = {},
  size = 7,
): ReadonlyArray<Schema.Json> =>
  Array.from(opened(schema, file, reading, size).entries, (one) => "row" in one ? one.row : inWords(one))

/** All that an import would say about a file: its rows, its faults or its refusal, and what was assumed. */
export const attempt = (schema: Schema.Top, file: string, reading: Partial<Reading> = {}, size = 7) => {
  try {
    const { entries, notes } = opened(schema, file, reading, size)
    const all = [...entries]
    const rows = all.flatMap((one) => "row" in one ? [one.row] : [])
    return { rows, faults: all.flatMap((one) => "row" in one ? [] : [inWords(one)]), notes: [...notes] }
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error
    return { rows: [], faults: [error.message], notes: [] }
  }
}

/** The export of rows, by a program that does not know their Schema. */
export const csvOf = (rows: ReadonlyArray<Schema.Json>): string => {
  const columns = new Columns([])
  rows.forEach((row) => columns.see(row))
  return Array.from(columns.linesOf(rows), (line) => `${line}\n`).join("")
}
