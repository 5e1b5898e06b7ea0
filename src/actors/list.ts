/**
 * Lists the actors of a type, over all partitions.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { once } from "../internal/memoize.ts"
import { checkOptions } from "../internal/options.ts"
import * as Table from "../model/Table.ts"
import { Cursor, Key, rangeForms, sideOf } from "../model/table/Key.ts"
import { isLongerThan } from "../model/table/longKeys.ts"
import { each } from "../partitions/client/each.ts"
import { merged } from "../partitions/client/pages.ts"
import { NeedsToken, ReadOnly } from "../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../replicated/ReplicatedService.ts"
import type { ListOptions } from "./types.ts"

const bound = Schema.optional(Key)

/** A range of actors. */
export const Listing = Schema.Struct({
  ...Table.Paging.fields,
  index: Schema.optional(Schema.String),
  reverse: Schema.optional(Schema.Boolean),
  equals: bound,
  prefix: bound,
  gt: bound,
  gte: bound,
  lt: bound,
  lte: bound,
})

/** The keys of one partition, with their places in the order of all. */
export const Listed = Schema.Struct({ ...Table.Page(Schema.Json).fields, positions: Schema.Array(Cursor) })

/** It stands apart from those of `admin.ts`, so that a page with a contract bundles no outbox. */
export const List = Rpc.make("_list", { payload: Listing, success: Listed })
  .annotate(ReadOnly, true)
  .annotate(NeedsToken, true)

const forms = { ...rangeForms, limit: "number" } as const

/** Two keys whose JSON has this length always fit into a call. */
const shortKeyLength = 2 ** 17

/** Without an index, a cursor holds its key twice, which may be too much for one call. A bound holds the key once. */
const withShortCursor = (options: ListOptions): ListOptions => {
  const { after, ...range } = options
  const last = after?.[1]
  if (range.index !== undefined || last === undefined || !isLongerThan(last, shortKeyLength)) return options
  const start = range.reverse ? { lt: range.lt } : { gt: range.gt }
  const isBeforeStart = sideOf(start)(last, last) !== 0
  if (isBeforeStart) return range
  return range.reverse ? { ...range, lt: last } : { ...range, gt: last }
}

export const listing = (name: string): (options?: ListOptions) => Effect.Effect<unknown, unknown, unknown> => {
  const contract = once(() => ReplicatedService.contract(name, { rpcs: RpcGroup.make(List) }))
  return (options = {}) => {
    checkOptions(`${name}.list`, options, forms, "all")
    const { limit = 100, reverse } = options
    const query = { ...withShortCursor(options), limit }
    const pages = each(() => Effect.flatMap(contract().client, ({ _list }) => _list(query)))
    return Effect.map(pages, (all) => merged(all, limit, reverse))
  }
}
