/**
 * Shows and changes the rows of any service. Only data goes to standard output, and remarks go to standard error.
 *
 * @module
 */
import { Effect, Predicate, type Schema } from "effect"
import { counted } from "../internal/counted.ts"
import { escapeLines } from "../internal/escape.ts"
import { messageOf } from "../internal/messageOf.ts"
import { readText } from "../internal/text.ts"
import * as Rows from "../partitions/client/Rows.ts"
import {
  type Changed,
  type Delete,
  type Found,
  maxRows,
  type Put,
  type Selection,
  type TableInfo,
} from "../replicated/wire/rows.ts"
import { Json, print, printAll, printError, startOf } from "./output.ts"
import { tableOf } from "./table.ts"

const indented = (json: Schema.Json): string => escapeLines(JSON.stringify(json, undefined, 2))

const lineOf = ({ bytes, indexes, isProtected, name, rows }: TableInfo): ReadonlyArray<string> => [
  name,
  `${rows}`,
  `${bytes}`,
  indexes.map(({ isBuilt, isUnique, name }) => name + (isUnique ? " (unique)" : "") + (isBuilt ? "" : " (being built)"))
    .join(", "),
  isProtected ? "yes" : "",
]

/** Prints the tables, the protected ones last. Every node has many of those, so empty ones appear only on request. */
export const tables = Effect.fnUntraced(function* (wantsAll: boolean) {
  const { services, tables } = yield* Rows.tables
  const sorted = tables.toSorted((a, b) => Number(a.isProtected) - Number(b.isProtected))
  const shown = wantsAll || (yield* Json) ? sorted : sorted.filter(({ isProtected, rows }) => !isProtected || rows > 0)
  yield* printAll(shown, tableOf([["table", "rows", "bytes", "indexes", "protected"], ...shown.map(lineOf)]))
  const hidden = tables.length - shown.length
  if (hidden > 0) yield* printError(`--all also lists ${counted(hidden, "empty protected table")}`)
  for (const { name, problem } of services) {
    if (problem !== undefined) yield* printError(`the tables of ${name} are missing: ${problem}`)
  }
})

/** A text that would not show as it is appears as its JSON. */
const cellOf = (value: unknown): string =>
  value === undefined
    ? ""
    : startOf(typeof value === "string" && /^\S(.*\S)?$/.test(value) ? value : JSON.stringify(value))

/** Rows that are records may have any number of fields between them. */
const maxColumns = 32

const gridOf = (found: ReadonlyArray<Found>): string => {
  if (found.length === 0) return "no rows"
  const fields = found.map(({ row }) => new Map(Predicate.isObject(row) ? Object.entries(row) : [["(row)", row]]))
  const names = [...new Set(fields.flatMap((one) => [...one.keys()]))]
  return tableOf(
    names.length > maxColumns ? [["(key)", "(row)"], ...found.map(({ key, row }) => [key, row].map(cellOf))] : [
      ["(key)", ...names],
      ...found.map(({ key }, at) => [key, ...names.map((name) => fields[at]?.get(name))].map(cellOf)),
    ],
  )
}

const remarkOn = ({ key, problem }: Found) =>
  problem === undefined
    ? Effect.void
    : printError(`the row ${JSON.stringify(key)} is shown as it is stored: ${problem}`)

/** Prints up to `limit` rows, and says how to go on. As JSON, each page is printed when it comes. */
export const list = Effect.fnUntraced(function* (name: string, selection: Selection, limit: number) {
  const [table, isJson] = [yield* Rows.open(name), yield* Json]
  const all: Array<Found> = []
  let [left, { after }] = [limit, selection]
  do {
    const { next, rows } = yield* table.list({
      ...selection,
      ...after !== undefined && { after },
      limit: Math.min(left, maxRows),
    })
    if (isJson) yield* printAll(rows, "")
    else all.push(...rows)
    left -= rows.length
    after = next
  } while (after !== undefined && left > 0)
  yield* printAll([], gridOf(all))
  yield* Effect.forEach(all, remarkOn, { discard: true })
  if (after !== undefined) yield* printError(`there are more rows: go on with --after ${after}`)
})

/** Prints a row in the form that `put` takes. */
export const get = Effect.fnUntraced(function* (name: string, key: string) {
  const found = yield* (yield* Rows.open(name)).get({ key })
  yield* print(found, indented(found.row))
  if (yield* Json) return
  yield* remarkOn(found)
  if (found.stored !== undefined) {
    yield* printError("it also has fields that the Schema does not name: --json shows them")
  }
  yield* printError(`version ${found.version}`)
})

/** `JSON.parse` would round a long integer in silence. */
const exactly = (_: string, value: unknown, { source = "" }: { readonly source?: string } = {}): unknown => {
  const isExact = typeof value !== "number" ||
    (Number.isFinite(value) && (!/^-?\d{16,}$/.test(source) || `${value}` === source))
  if (isExact) return value
  throw new RangeError(`a number cannot hold ${source}: if the field is a bigint or a text, put it in double quotes`)
}

const rowIn = (text: string): Effect.Effect<Schema.Json, Error> =>
  Effect.try({
    try: () => JSON.parse(text.trim(), exactly),
    catch: (error) =>
      error instanceof RangeError
        ? error
        : new Error(`the row is not JSON (${messageOf(error)}): write it in single quotes, as in '{"id":1}'`),
  })

const printChanged = (changed: Changed) => print(changed, `${changed.outcome} ${JSON.stringify(changed.key)}`)

/** Sets the row in a text, or on standard input. */
export const put = Effect.fnUntraced(function* (name: string, text: string, condition: Omit<Put, "row">) {
  const row = yield* rowIn(text === "-" ? (yield* readText(text)).text : text)
  yield* printChanged(yield* (yield* Rows.open(name)).put({ row, ...condition }))
})

/** Removes a row. */
export const remove = Effect.fnUntraced(function* (name: string, asked: Delete) {
  yield* printChanged(yield* (yield* Rows.open(name)).delete(asked))
})

/** Prints the state of a service outside its tables. */
export const state = Effect.fnUntraced(function* (service: string) {
  const { state } = yield* Rows.state(service)
  yield* print(state, indented(state))
})
