/**
 * The tables of one exploration.
 *
 * @module
 */
import { type Columns, columnsOf } from "./Bounds.ts"
import { Budgets } from "./Budgets.ts"
import { Histories } from "./Histories.ts"
import type { Layout } from "./Layout.ts"
import type { History } from "./Model.ts"
import type { Orders } from "./Orders.ts"
import { Parts } from "./Parts.ts"
import { Sites } from "./Sites.ts"
import { Steps } from "./Steps.ts"

/**
 * The tables of one exploration. A global state is a row of ids in these tables: the site of each slot, then the
 * history and the budgets.
 */
export interface Tables<H> {
  readonly layout: Layout
  readonly parts: Parts
  readonly histories: Histories<H>
  readonly sites: Sites
  readonly columns: Columns
  readonly budgets: Budgets
  readonly steps: Steps
  /** The places of history and budgets in a row. */
  readonly history: number
  readonly budget: number
  /** The length of a row. */
  readonly width: number
}

/** Empty tables. */
export const make = <H>(layout: Layout, history: History<H> | undefined, orders: Orders): Tables<H> => {
  const parts = new Parts(layout, orders)
  const histories = new Histories(layout.world.name, history)
  const columns = columnsOf(layout)
  const slots = layout.slots.length
  return {
    layout,
    parts,
    histories,
    sites: new Sites(layout.world, parts),
    columns,
    budgets: new Budgets(columns.limits),
    steps: new Steps(layout, parts, histories),
    history: slots,
    budget: slots + 1,
    width: slots + 2,
  }
}

/** The approximate size of the tables, in bytes. */
export const bytes = <H>({ histories, parts, sites }: Tables<H>): number => parts.bytes + histories.bytes + sites.bytes
