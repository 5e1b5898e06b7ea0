/**
 * Opens a file of rows in any format.
 *
 * @module
 */
import { counted } from "../../internal/counted.ts"
import { Unreadable } from "../../internal/spreadsheet.ts"
import * as Csv from "./csv.ts"
import { type Bytes, decode, encodingIn } from "./encoding.ts"
import type { Contents, Entry, Fault } from "./Fault.ts"
import { findHeader, type Header } from "./header.ts"
import * as Json from "./json.ts"
import { type Conventions, Notation, type Shared } from "./Notation.ts"
import { checkQuoting } from "./quoting.ts"
import type { Shape } from "./Shape.ts"

type Format = "csv" | "tsv" | "jsonl" | "json"

/** How to read a file. What is not given is found out. */
export interface Reading extends Conventions, Csv.Options {
  readonly file: string
  readonly format?: Format | undefined
  readonly encoding?: string | undefined
}

/** The start of a file shows its format and its header, and its first rows show its notation. */
const [startLength, sampledRows] = [2 ** 18, 10_000]

const startOf = (chunks: Iterable<string>): string => {
  let start = ""
  for (const chunk of chunks) if ((start += chunk).length >= startLength) break
  return start
}

function* from(offset: number, chunks: Iterable<string>): Generator<string> {
  for (const chunk of chunks) {
    yield chunk.slice(offset)
    offset = Math.max(0, offset - chunk.length)
  }
}

/** Names mislead: many a `.json` has one row per line. So a name decides only where the text leaves a doubt. */
const formatOf = (start: string, file: string, shape: Shape): Format => {
  const [first = ""] = start.split(/[\r\n]/, 1)
  if (/^\[\s*([-[\]{"\d]|true|false|null|$)/.test(start)) {
    const mayBeRow = shape.allows("array") && (Json.isJsonText(first) || first.length >= startLength)
    return mayBeRow && !/\.json$/i.test(file) ? "jsonl" : "json"
  }
  if (/\.(jsonl?|ndjson)$/i.test(file)) return "jsonl"
  if (/\.[ct]sv$/i.test(file) && !start.startsWith("{")) return "csv"
  return start.startsWith("{") || (!shape.allowsOnly("object") && Json.isJsonText(first)) ? "jsonl" : "csv"
}

/** Reads the first rows twice, since a later value may settle an earlier one. */
function* primed(entries: () => Generator<Entry | Fault>, shared: Shared): Generator<Entry | Fault> {
  try {
    entries().take(sampledRows).forEach(() => {})
  } catch (error) {
    // It comes again, after the faults before it.
    if (!(error instanceof Unreadable)) throw error
  }
  shared.isPrimed = true
  yield* entries()
}

type Text = () => Generator<string>

const openJson = (text: Text, format: Format, shape: Shape, reading: Reading, notes: Array<string>): Contents => {
  const { columns, delimiter, isVerbatim, nulls = [], quoting, repeatedHeader } = reading
  if ((columns ?? delimiter ?? nulls[0] ?? quoting ?? repeatedHeader) !== undefined || isVerbatim) {
    notes.push("The file is read as JSON, so the flags for CSV do not apply. If that is wrong, pass --format csv.")
  }
  const shared = { conventions: reading, notes, hasCommas: false }
  const notation = new Notation(shared)
  const arrays = format === "jsonl" ? "rows" : shape.allows("array") ? "list" : "lists"
  return {
    entries: primed(() => Json.entriesOf(Json.piecesIn(text(), arrays), shape, notation, reading), shared),
    notes,
  }
}

const notesOn = ({ isSpaced, line }: Header): ReadonlyArray<string> => [
  ...line > 1 ? [`Skipped ${counted(line - 1, "line")} above the header.`] : [],
  ...isSpaced ? ["The header has spaces after its delimiters, so the spaces that begin a cell are dropped."] : [],
]

const openCsv = (all: Text, start: string, shape: Shape, reading: Reading, notes: Array<string>): Contents => {
  const found = findHeader(start, shape, reading)
  // One column shows no delimiter.
  const isTsv = found.columns.length === 1 && reading.delimiter === undefined && /\.tsv$/i.test(reading.file)
  const header = isTsv ? { ...found, delimiter: "\t" } : found
  const text = () => from(header.offset, all())
  notes.push(...notesOn(header), ...reading.quoting === undefined ? checkQuoting(text, header) : [])
  const shared = { conventions: reading, notes, hasCommas: header.delimiter === "," }
  const reader = new Csv.Reader(text, header, shape, reading, shared)
  return {
    entries: primed(() => reader.entries(), shared),
    notes,
    columnOf: (path, line) => reader.columnOf(path, line),
    lacking: header.isWhole ? [] : shape.names.filter((name) => !header.columns.some(({ field }) => field === name)),
  }
}

/** Both this function and the entries throw an `Unreadable` if there is no way to go on. */
export const open = (bytes: Bytes, shape: Shape, reading: Reading): Contents => {
  const encoding = encodingIn(bytes, reading.encoding)
  const text = () => decode(bytes, encoding)
  const start = startOf(text())
  const notes = encoding === "windows-1252" && reading.encoding === undefined
    ? ["The file is not in UTF-8, so it is read as Windows-1252. If that is wrong, pass --encoding."]
    : []
  if (text().every((chunk) => chunk.trim() === "")) return { entries: [], notes: ["The file is empty."] }
  const format = reading.format ?? (reading.columns ? "csv" : formatOf(start.trimStart(), reading.file, shape))
  if (format === "json" || format === "jsonl") return openJson(text, format, shape, reading, notes)
  const delimiter = reading.delimiter ?? (format === "tsv" ? "\t" : undefined)
  return openCsv(text, start, shape, { ...reading, delimiter }, notes)
}
