/**
 * Pages of a range, and the Schemas with which a procedure asks for one and answers with it.
 *
 * @module
 */
import { Option, Schema } from "effect"
import { type AnyRange, Cursor, sideOf } from "./Key.ts"

export type { Cursor }

/** The highest `limit` that `Paging` accepts. */
export const maxPageLimit = 1000

/** The payload that asks for a page. A handler passes it on to `Table.page`. */
export const Paging = Schema.Struct({
  limit: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: maxPageLimit })),
  after: Schema.optional(Cursor),
  until: Schema.optional(Cursor),
})
export type Paging = typeof Paging.Type

/** The first rows of a range. */
export interface Page<out Row> {
  readonly rows: ReadonlyArray<Row>
  /** If the range has more rows, pass this as `after` to get them. */
  readonly next: Option.Option<Cursor>
  /** Only with `until`, if the page has grown to twice its `limit`: where a page of that limit would end. */
  readonly split?: Cursor
}

/** The Schema of a page. */
export interface PageSchema<Row extends Schema.Constraint> extends
  Schema.Struct<{
    readonly rows: Schema.$Array<Row>
    readonly next: Schema.OptionFromNullOr<typeof Cursor>
    readonly split: Schema.optionalKey<typeof Cursor>
  }> {}

/** The Schema of a page of these rows. */
export const Page = <Row extends Schema.Constraint>(row: Row): PageSchema<Row> =>
  Schema.Struct({ rows: Schema.Array(row), next: Schema.OptionFromNullOr(Cursor), split: Schema.optionalKey(Cursor) })

/** A page that ends at `until` may grow to this many times its limit. */
const maxGrowth = 4

/** Takes a page from the rows of a range. It does not read the row after the page, which the Schema might refuse. */
export const pageOf = <Row>(
  placed: Iterable<readonly [position: Cursor, read: () => Row]>,
  { index, limit, reverse, until }: AnyRange & Paging,
): Page<Row> => {
  if (!Number.isInteger(limit) || limit < 1) {
    throw new RangeError(`the limit of a page is ${limit}; use a whole number from 1 on`)
  }
  const [beyond, most] = [until && sideOf({ index, reverse, after: until }), until ? maxGrowth * limit : limit]
  const [positions, rows]: [Array<Cursor>, Array<Row>] = [[], []]
  let next: Cursor | undefined
  for (const [position, read] of placed) {
    if (beyond?.(...position) === 0) break
    if (rows.length === most && (next = positions.at(-1))) break
    positions.push(position)
    rows.push(read())
  }
  const split = rows.length >= 2 * limit ? positions[limit - 1] : undefined
  return { rows, next: Option.fromUndefinedOr(next), ...split && { split } }
}
