/**
 * Writes a table as other programs do. The writers of databases and jq were compared, byte for byte on drawn tables, with
 * PostgreSQL 15, MariaDB 10.11, SQLite 3.40 and jq 1.6. Those of spreadsheets follow the conventions of their locales.
 */
import { DateTime } from "effect"
import type { Reading } from "../../../src/cli/files/open.ts"
import type { Table, Value } from "./tables.ts"

export interface Program {
  readonly write: (table: Table, hasHeader: boolean) => string
  /** Whether a text can be told from all others in its files. */
  readonly holds: (text: string) => boolean
  /** What its user would answer, if the import asked. */
  readonly answers: Partial<Reading>
  /** Whether it can leave out the header. */
  readonly mayLackHeader: boolean
}

interface Style {
  readonly delimiter: string
  readonly quoting: Reading["quoting"]
  readonly null: string
  readonly text: (text: string) => string
  readonly title?: (text: string) => string
  /** Spells any other value. */
  readonly other: (value: Exclude<Value, string | null>) => string
  readonly holds?: (text: string) => boolean
  readonly lineEnd?: string
}

const timeZone = DateTime.zoneMakeNamedUnsafe("UTC")

const delimited = (style: Style, answers: Partial<Reading> = {}): Program => {
  const { delimiter, holds = () => true, lineEnd = "\n", other, quoting, text, title = text } = style
  const cell = (value: Value) => value === null ? style.null : typeof value === "string" ? text(value) : other(value)
  return {
    write: ({ columns, rows }, hasHeader) =>
      [...hasHeader ? [columns.map(({ name }) => title(name))] : [], ...rows.map((row) => row.map(cell))]
        .map((cells) => cells.join(delimiter) + lineEnd).join(""),
    holds,
    answers: { delimiter, quoting, nulls: [style.null], decimal: "point", timeZone, isVerbatim: true, ...answers },
    mayLackHeader: true,
  }
}

const quote = (text: string, mark = '"') => mark + text.replaceAll(mark, mark + mark) + mark
const quoteIf = (pattern: RegExp) => (text: string) => pattern.test(text) ? quote(text) : text
const letters: Record<string, string> = { "\t": "t", "\n": "n", "\r": "r" }
const withLetters = (pattern: RegExp) => (text: string) => text.replace(pattern, (one) => `\\${letters[one] ?? one}`)
const withBackslash = (pattern: RegExp) => (text: string) => text.replace(pattern, "\\$&")
const wall = (time: Date) => time.toISOString().slice(0, 19).replace("T", " ")

// ---------------------------------------------------------------------------------------------------------------------
// Databases.

const ofPostgres: Style["other"] = (value) =>
  value instanceof Date ? `${wall(value)}+00` : typeof value === "boolean" ? value ? "t" : "f" : `${value}`

/** Neither MySQL nor SQLite has booleans or time zones. */
const ofMysql: Style["other"] = (value) =>
  value instanceof Date ? wall(value) : `${typeof value === "boolean" ? Number(value) : value}`

const postgres = { delimiter: "\t", quoting: "backslash", null: "\\N", other: ofPostgres } as const
const mysql = { ...postgres, other: ofMysql }
const enclosed = (text: string) => `"${withBackslash(/[\\"\n]/g)(text)}"`

const sqlite = (delimiter: string, quoting: Style["quoting"], text: Style["text"]): Style => ({
  delimiter,
  quoting,
  null: "",
  text,
  other: (value) => value instanceof Date ? text(wall(value)) : ofMysql(value),
})

const sqliteList = (delimiter: string) =>
  delimited({
    ...sqlite(delimiter, "none", (text) => text),
    holds: (text) => text !== "" && !text.includes(delimiter) && !text.includes("\n"),
  })

const databases = {
  "PostgreSQL's COPY": delimited({ ...postgres, text: withLetters(/[\\\t\n\r]/g) }),
  "PostgreSQL's COPY with bars": delimited({ ...postgres, delimiter: "|", text: withLetters(/[\\\t\n\r|]/g) }),
  "PostgreSQL's COPY as csv": delimited({
    ...postgres,
    delimiter: ",",
    quoting: "csv",
    null: "",
    text: quoteIf(/^$|[",\r\n]/),
  }),
  "MySQL's INTO OUTFILE": delimited({ ...mysql, text: withBackslash(/[\\\t\n]/g) }),
  "MySQL's INTO OUTFILE with ENCLOSED BY": delimited({
    ...mysql,
    delimiter: ",",
    quoting: "both",
    text: enclosed,
    other: (value) => value instanceof Date ? enclosed(wall(value)) : ofMysql(value),
  }),
  "mysql --batch": delimited({
    ...mysql,
    null: "NULL",
    text: withLetters(/[\\\t\n]/g),
    holds: (text) => text !== "NULL",
  }),
  "SQLite's csv": delimited({ ...sqlite(",", "csv", quoteIf(/^$|[^!-~]|["',]/)), lineEnd: "\r\n" }),
  "SQLite's tabs": sqliteList("\t"),
  "SQLite's list": sqliteList("|"),
  "SQLite's quote": delimited({ ...sqlite(",", "single", (text) => quote(text, "'")), null: "NULL" }),
}

// ---------------------------------------------------------------------------------------------------------------------
// JSON, and jq.

/** jq would round a big integer, so its input has that as a string. */
export const forJq = (value: Value) =>
  value instanceof Date ? value.toISOString() : typeof value === "bigint" ? `${value}` : value

const objectsOf = ({ columns, rows }: Table) =>
  rows.map((row) => Object.fromEntries(columns.map(({ name }, at) => [name, forJq(row[at]!)])))

const json = (write: (table: Table) => string): Program => ({
  write,
  holds: () => true,
  answers: { timeZone },
  mayLackHeader: false,
})

const ofJq = (text: Style["text"]): Pick<Style, "text" | "other" | "null"> => ({
  null: "",
  text,
  other: (value) => typeof value === "number" || typeof value === "boolean" ? `${value}` : text(`${forJq(value)}`),
})

const sqliteJson = (value: Value) =>
  value === null || typeof value === "string"
    ? JSON.stringify(value)
    : value instanceof Date
    ? `"${wall(value)}"`
    : ofMysql(value)

const ofJson = {
  "SQLite's json": json(({ columns, rows }) => {
    const objects = rows.map((row) => `{${columns.map(({ name }, at) => `"${name}":${sqliteJson(row[at]!)}`)}}`)
    return `[${objects.join(",\n")}]\n`
  }),
  "jq .": json((table) => `${JSON.stringify(objectsOf(table), null, 2)}\n`),
  "jq .[]": json((table) => objectsOf(table).map((row) => `${JSON.stringify(row, null, 2)}\n`).join("")),
  "jq -c .[]": json((table) => objectsOf(table).map((row) => `${JSON.stringify(row)}\n`).join("")),
  "jq -j -c .[]": json((table) => objectsOf(table).map((row) => JSON.stringify(row)).join("")),
  "jq @csv": delimited({ delimiter: ",", quoting: "csv", ...ofJq(quote) }),
  "jq @tsv": delimited({
    delimiter: "\t",
    quoting: "backslash",
    ...ofJq(withLetters(/[\\\t\n\r]/g)),
    holds: (text) => text !== "",
  }),
}

// ---------------------------------------------------------------------------------------------------------------------
// Spreadsheets.

/** It groups thousands, and writes no difference between an empty text and nothing. */
const spreadsheet = (locale: string, delimiter: string, [yes, no] = ["TRUE", "FALSE"]): Program => {
  const text = quoteIf(new RegExp(`["\r\n${delimiter}]`))
  const numbers = new Intl.NumberFormat(locale)
  const times = (options: Intl.DateTimeFormatOptions) =>
    new Intl.DateTimeFormat(locale, { timeZone: "UTC", ...options })
  const [day, clock] = [times({}), times({ timeStyle: "medium" })]
  const other: Style["other"] = (value) =>
    text(
      typeof value === "boolean"
        ? value ? yes : no
        : value instanceof Date
        ? `${day.format(value)} ${clock.format(value)}`
        : numbers.format(value),
    )
  const style = { delimiter, quoting: "csv", null: "", text, other, lineEnd: "\r\n" } as const
  return {
    ...delimited({ ...style, holds: (text) => text !== "" }, {
      decimal: numbers.format(0.5) === "0.5" ? "point" : "comma",
      dates: locale === "en-US" ? "month-first" : "day-first",
    }),
    mayLackHeader: false,
  }
}

const spreadsheets = {
  "an American spreadsheet": spreadsheet("en-US", ","),
  "a British spreadsheet with tabs": spreadsheet("en-GB", "\t"),
  "an Indian spreadsheet": spreadsheet("en-IN", ","),
  "a German spreadsheet": spreadsheet("de-DE", ";", ["WAHR", "FALSCH"]),
  "a German spreadsheet with commas": spreadsheet("de-DE", ",", ["WAHR", "FALSCH"]),
  "a Swiss spreadsheet": spreadsheet("de-CH", ";", ["WAHR", "FALSCH"]),
  "a French spreadsheet": spreadsheet("fr-FR", ";", ["VRAI", "FAUX"]),
  "a Spanish spreadsheet": spreadsheet("es-ES", ";", ["VERDADERO", "FALSO"]),
  "a Dutch spreadsheet": spreadsheet("nl-NL", ";", ["WAAR", "ONWAAR"]),
}

export const programs: Readonly<Record<string, Program>> = { ...databases, ...ofJson, ...spreadsheets }
