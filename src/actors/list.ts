/**
 * Lists the actors of a type, over all partitions.
 *
 * @module
 */
import { Effect } from "effect"
import { once } from "../internal/memoize.ts"
import { checkOptions } from "../internal/options.ts"
import { rangeForms } from "../model/table/Key.ts"
import { each } from "../replicated/client/partitions/each.ts"
import { merged } from "../replicated/client/partitions/pages.ts"
import * as Admin from "./admin.ts"
import type { ListOptions } from "./types.ts"

const forms = { ...rangeForms, limit: "number" } as const

export const listing = (name: string): (options?: ListOptions) => Effect.Effect<unknown, unknown, unknown> => {
  const admin = once(() => Admin.contractOf(name))
  return (options = {}) => {
    checkOptions(`${name}.list`, options, forms, "all")
    const { limit = 100, reverse } = options
    const pages = each(() => Effect.flatMap(admin().client, ({ _list }) => _list({ ...options, limit })))
    return Effect.map(pages, (all) => merged(all, limit, reverse))
  }
}
