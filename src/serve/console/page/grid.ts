/**
 * Lays out a page of rows as a table, with a column per field.
 *
 * @module
 */
import type { Schema } from "effect"
import type { Found } from "../../../replicated/wire/rows.ts"
import { type Element, make } from "./dom.ts"
import { badge } from "./members.ts"
import { isRecord, plain } from "./text.ts"

/** The start of a value. Only a string appears without the style of JSON, so `"null"` and `null` differ. */
export const excerptOf = (value: Schema.Json): Element =>
  typeof value === "string" && value !== "" && value === value.trim()
    ? plain(value, 120)
    : make("code", {}, plain(JSON.stringify(value), 120))

export const fieldsOf = ({ row }: Found): ReadonlyMap<string, Schema.Json> =>
  new Map(Object.entries(isRecord(row) ? row : { row }))

/** The head and the body of the table. The key of each row is a button, with the id `row-N`. */
export const gridOf = (
  rows: ReadonlyArray<Found>,
  open: (found: Found, at: number) => void,
): ReadonlyArray<Element> => {
  const maxColumns = 40
  const lines = rows.map((found) => ({ found, fields: fieldsOf(found) }))
  const names = [...new Set(lines.flatMap(({ fields }) => [...fields.keys()]))]
  const keyName = names.find((name) => lines.every(({ fields, found }) => fields.get(name) === found.key))
  const others = names.filter((name) => name !== keyName)
  const columns = others.slice(0, maxColumns).map((name) => ({
    name,
    style: { class: lines.every(({ fields }) => typeof (fields.get(name) ?? 0) === "number") ? "number" : "" },
  }))
  const head = [
    make("th", {}, plain(keyName ?? "key", 120)),
    ...columns.map(({ name, style }) => make("th", style, plain(name, 120))),
    ...others.length > maxColumns ? [make("th", {}, `and ${others.length - maxColumns} more`)] : [],
  ]
  const body = lines.map(({ fields, found }, at) => {
    const button = make("button", { id: `row-${at}`, "aria-haspopup": "dialog" }, excerptOf(found.key))
    button.addEventListener("click", () => open(found, at))
    const cells = columns.map(({ name, style }) => {
      const value = fields.get(name)
      return make("td", style, value === undefined ? "" : excerptOf(value))
    })
    const mark = found.problem === undefined ? "" : badge("bad", "invalid")
    return make("tr", {}, make("th", { scope: "row" }, mark, button), ...cells)
  })
  return [make("thead", {}, make("tr", {}, ...head)), make("tbody", {}, ...body)]
}
