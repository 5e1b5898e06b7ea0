/**
 * Lists the actors of a type, over all partitions.
 *
 * @module
 */
import { Array as Arr, Effect, Option } from "effect"
import { once } from "../internal/memoize.ts"
import { checkOptions } from "../internal/options.ts"
import type { Page } from "../model/Table.ts"
import { compare, type Cursor, rangeForms } from "../model/table/Key.ts"
import { each } from "../replicated/client/partitions/each.ts"
import * as Admin from "./admin.ts"
import type { ListOptions } from "./types.ts"

const forms = { ...rangeForms, limit: "number" } as const

/** The first rows of all pages together. It ends where the first of them does, since that one's next row is unknown. */
export const merged = (
  pages: ReadonlyArray<typeof Admin.Listed.Type>,
  limit: number,
  reverse = false,
): Page<unknown> => {
  const order = (a: Cursor, b: Cursor) => (reverse ? -1 : 1) * (compare(a[0], b[0]) || compare(a[1], b[1]))
  const [end] = Arr.getSomes(pages.map(({ next }) => next)).sort(order)
  const known = pages.flatMap(({ positions, rows }) => Arr.zip(positions, rows))
    .filter(([position]) => end === undefined || order(position, end) <= 0)
    .sort(([a], [b]) => order(a, b))
  const next = known.length > limit ? known[limit - 1]?.[0] : end
  return { rows: known.slice(0, limit).map(([, row]) => row), next: Option.fromUndefinedOr(next) }
}

export const listing = (name: string): (options?: ListOptions) => Effect.Effect<unknown, unknown, unknown> => {
  const admin = once(() => Admin.contractOf(name))
  return (options = {}) => {
    checkOptions(`${name}.list`, options, forms, "all")
    const { limit = 100, reverse } = options
    const pages = each(() => Effect.flatMap(admin().client, ({ _list }) => _list({ ...options, limit })))
    return Effect.map(pages, (all) => merged(all, limit, reverse))
  }
}
