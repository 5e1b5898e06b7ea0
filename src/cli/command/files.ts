/**
 * `synod export` and `synod import`.
 *
 * @module
 */
import { DateTime, Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { Json } from "../output.ts"
import { accessOf, asClient, client } from "./asClient.ts"
import { flagError, runCommand } from "./ending.ts"
import { argument, boolean, hasSameHandlers, orUndefined, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"
import { until, untilOf } from "./until.ts"

const table = argument("table", "The table, as synod tables names it")

const choice = <const A extends string>(
  name: string,
  choices: ReadonlyArray<A>,
  what: string,
): Flag.Flag<A | undefined> => orUndefined(Flag.withDescription(Flag.Literals(name, choices), what))

export const exportCommand = Command.make(
  "export",
  {
    table,
    format: choice("format", ["csv", "jsonl"], "What to write (default: jsonl)"),
    from: orUndefined(
      text("from", "PATH", "A backup of any kind, or - for standard input (default: the running cluster)"),
    ),
    until,
    hasSameHandlers,
    ...client,
  },
  Effect.fnUntraced(function* ({ format = "jsonl", from, hasSameHandlers, table, until, ...at }) {
    if (format === "csv" && (yield* Json)) return yield* flagError("Give either --json or --format csv")
    const moment = yield* untilOf(until, from !== undefined)
    const { ofBackup, ofCluster } = yield* runCommand(Modules.exporting)
    yield* from === undefined
      ? asClient(at, Effect.flatMap(accessOf(at), (access) => ofCluster({ table, format }, access)))
      : runCommand(ofBackup({ table, format, hasSameHandlers }, from, moment))
  }),
).pipe(withJson, Command.withDescription("Writes one consistent state of a table to standard output"))

const reading = {
  file: argument("file", "The file to read, or - for standard input"),
  format: choice("format", ["csv", "tsv", "jsonl", "json"], "What the file holds (default: what it looks like)"),
  delimiter: text("delimiter", "CHARACTER", "What separates the cells (default: a comma, semicolon, tab or |)").pipe(
    Flag.map((given) => given === "\\t" || given === "tab" ? "\t" : given),
    Flag.filter((given) => /^[^"\r\n]$/.test(given), () => 'one character other than a quote, or "tab"'),
    orUndefined,
  ),
  quoting: choice(
    "quoting",
    ["csv", "backslash", "both", "single", "none"],
    "What protects a delimiter within a cell: double quotes, a backslash, both, single quotes or nothing (default: csv, unless the file leaves a doubt)",
  ),
  columns: text("columns", "A,B,C", "The columns of a file that has no header, in their order").pipe(
    Flag.map((given) => given.split(",")),
    orUndefined,
  ),
  nulls: text("null", "TEXT", "How the file writes a missing value, such as \\N. It can be given more than once").pipe(
    Flag.atLeast(0),
  ),
  isVerbatim: boolean("verbatim", "Keep the apostrophe in a cell such as '=A1, which synod export adds"),
  repeatedHeader: choice("repeated-header", ["skip", "keep"], "Whether a later line like the header is one, or a row"),
  encoding: text("encoding", "NAME", "The encoding of the file (default: UTF-8, UTF-16 or Windows-1252)").pipe(
    Flag.filterMap(
      Option.liftThrowable((name) => new TextDecoder(name).encoding),
      () => "an encoding, such as windows-1250",
    ),
    orUndefined,
  ),
  decimal: choice("decimal", ["point", "comma"], "The decimal mark, which says what 1,234 and 1.234 mean"),
  dates: choice("dates", ["day-first", "month-first"], "What 03/04/2026 means"),
  timeZone: text("time-zone", "ZONE", "The zone of dates and times that name none").pipe(
    Flag.filterMap(DateTime.zoneFromString, () => "a time zone, such as UTC, Europe/Berlin or +01:00"),
    orUndefined,
  ),
  ignore: text("ignore", "COLUMN", "Leave out this column or field. It can be given more than once").pipe(
    Flag.atLeast(0),
  ),
}

export const importCommand = Command.make(
  "import",
  {
    table,
    replaces: boolean("replace", "If a key exists with another row, replace that row"),
    merges: boolean("merge", "If a key exists with another row, change only the columns that the file has"),
    skips: boolean("skip", "If a key exists with another row, keep that row"),
    isDryRun: boolean("dry-run", "Check the file, and change nothing"),
    reading,
    ...client,
  },
  Effect.fnUntraced(function* ({ isDryRun, merges, reading, replaces, skips, table, ...at }) {
    if ([replaces, merges, skips].filter(Boolean).length > 1) {
      return yield* flagError("Give either --replace, --merge or --skip")
    }
    const mode = replaces ? "replace" : merges ? "merge" : skips ? "skip" : "insert"
    const { intoCluster } = yield* runCommand(Modules.importing)
    yield* asClient(at, intoCluster(table, { ...reading, isDryRun, mode }))
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Checks a file of CSV, TSV or JSON, and then writes its rows to a table (docs/import-export.md)",
  ),
)
