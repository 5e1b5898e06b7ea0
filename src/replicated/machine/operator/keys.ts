/**
 * Reads keys and ranges as an operator writes them. A key has no Schema, so the table's own keys show what a text means.
 *
 * @module
 */
import { Option, Record, Schema } from "effect"
import { type AnyRange, compare, Cursor, Key, type Part, spanOf } from "../../../model/table/Key.ts"
import type { TableValue } from "../../../model/table/value.ts"
import { RowsRefused, type Selection } from "../../wire/rows.ts"

const invalid = (problem: string): RowsRefused => new RowsRefused({ reason: "Invalid", problem })

const decodeKey = Schema.decodeOption(Schema.fromJsonString(Key))

/** Digits that a number cannot hold would name another row. */
const jsonIn = (text: string): Key | undefined =>
  /^-?\d{16,}$/.test(text) && String(Number(text)) !== text ? undefined : Option.getOrUndefined(decodeKey(text))

/** `undefined` if the text cannot be of the kind that both examples have. */
const partIn = (text: string, first: Key | undefined, last: Key | undefined): Part | undefined => {
  const json = jsonIn(text)
  if (typeof json === "string") return json
  const kind = typeof first === typeof last ? typeof first : "undefined"
  if (kind === "string") return text
  if (json === undefined || typeof json === "object") return kind === "undefined" ? text : undefined
  return kind === "undefined" || kind === typeof json ? json : undefined
}

/**
 * The key that a text stands for, in a table or one of its indexes. Keys sort by their kinds, so if the first and the last
 * are of one kind, all are.
 */
export const keyIn = (text: string, table: TableValue, index?: string): Key => {
  const [first, last] = [false, true].map((reverse) => table.firstIn(spanOf({ index, reverse }))?.indexKey)
  const json = jsonIn(text)
  if (typeof json === "object" && (typeof last === "object" || last === undefined)) return json
  const key = typeof first === "object" && typeof last === "object"
    ? text.split(",").map((part, at) => partIn(part, first[at], last[at]))
    : partIn(text, first, last)
  if (Schema.is(Key)(key)) return key
  throw invalid(`${JSON.stringify(text)} is not a key of the right kind: write it like ${JSON.stringify(first)}`)
}

/** The end of a page: its index, whether it runs backwards, and its last position. */
const Bookmark = Schema.StringFromBase64Url.pipe(
  Schema.decodeTo(Schema.fromJsonString(Schema.Tuple([Schema.NullOr(Schema.String), Schema.Boolean, Cursor]))),
)

/** The `next` of a page. It needs no quotes in a shell or a URL. */
export const bookmarkOf = ({ index, reverse = false }: Selection, last: Cursor): string =>
  Schema.encodeSync(Bookmark)([index ?? null, reverse, last])

/** The position in a bookmark. Throws if that is not of such a selection. */
export const cursorIn = (text: string, { index, reverse = false }: Selection): Cursor => {
  const found = Option.filter(
    Schema.decodeOption(Bookmark)(text),
    ([own, isReversed, last]) =>
      own === (index ?? null) && isReversed === reverse && (own !== null || compare(...last) === 0),
  )
  if (Option.isSome(found)) return found.value[2]
  throw invalid(`"after" is not the end of such a page: pass the "next" of a page with the same index and direction`)
}

/** The range of a selection. */
export const rangeOf = (selection: Selection, table: TableValue): AnyRange => {
  const { after, equals, gt, gte, index, lt, lte, prefix, reverse } = selection
  const names = table.definition.indexes.map(({ name }) => name)
  if (index !== undefined && !names.includes(index)) {
    throw invalid(`the table has no index "${index}": it has ${names.join(", ") || "none"}`)
  }
  const bounds = Record.map(
    { equals, prefix, gt, gte, lt, lte },
    (text) => text === undefined ? text : keyIn(text, table, index),
  )
  return { ...bounds, index, reverse, after: after === undefined ? after : cursorIn(after, selection) }
}
