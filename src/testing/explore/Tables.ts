/**
 * The tables of one exploration, and the budgets of its bounded choices.
 *
 * @module
 */
import { at, Rows, withRoom } from "../../internal/Rows.ts"
import type { Orders } from "./Canonical.ts"
import { Clocks } from "./Clocks.ts"
import { crashes, type Layout } from "./Layout.ts"
import type { Firings, History } from "./Model.ts"
import { Parts, Sites } from "./Parts.ts"
import { Histories, type Outcomes, Steps } from "./Steps.ts"

/** The column of each bounded choice in the budgets. */
interface Columns {
  /** The column of every unbounded choice. */
  readonly unlimited: number
  readonly loss: number
  readonly duplication: number
  readonly restarts: number
  readonly stops: number
  /** By actor, then by timer. */
  readonly timers: ReadonlyArray<ReadonlyArray<number>>
  /** By client. */
  readonly clients: ReadonlyArray<number>
  /** How often each choice may be used, by column. */
  readonly limits: ReadonlyArray<number>
}

/** Assigns a column to each bounded choice of a model. */
const columnsOf = ({ nodes, actors, world }: Layout): Columns => {
  const limits: Array<number> = []
  const column = (limit = 0) => limits.push(limit) - 1
  const unlimited = column(Infinity)
  const byNode = (firings: Firings): ReadonlyArray<number> =>
    typeof firings === "number"
      ? new Array<number>(nodes.length).fill(column(firings))
      : nodes.map((node) => column(firings[node]))
  const named = new Map(Object.entries(world.timers ?? {}).map(([name, firings]) => [name, byNode(firings)]))
  return {
    unlimited,
    loss: column(world.faults?.loss),
    duplication: column(world.faults?.duplication),
    restarts: column(crashes(world.faults?.restarts).times),
    stops: column(crashes(world.faults?.stops).times),
    timers: actors.map(({ node, role }) => role.timers.map((name) => named.get(name)?.[node] ?? unlimited)),
    clients: (world.clients ?? []).map((client) => column(client.times ?? 1)),
    limits,
  }
}

const unbounded = -1
const unknown = -2

/** The result of spending from an empty budget. */
export const spent = -1

/**
 * How often each bounded choice may still be used in a behaviour: interned vectors, with a column for each choice. A last
 * column holds the moment, which says what times may still be read.
 */
class Budgets {
  private readonly rows = new Rows()
  private readonly clocks: Clocks
  private readonly columns: number
  private readonly scratch: Int32Array
  /** For each vector and column, the vector after one more use of that column. */
  private next = new Int32Array(64)

  constructor(initial: ReadonlyArray<number>, clocks: Clocks) {
    this.clocks = clocks
    this.columns = initial.length + 1
    this.scratch = Int32Array.from([...initial, 0], (budget) => budget === Infinity ? unbounded : budget)
    this.intern()
  }

  /** The budgets after one use of this column, or `spent` if it was used up. The initial budgets have the id 0. */
  spend(budgets: number, column: number): number {
    const place = budgets * this.columns + column
    const known = at(this.next, place)
    if (known !== unknown) return known
    const left = at(this.rows.ints, this.rows.start(budgets) + column)
    const after = left > 0 ? this.with(budgets, column, left - 1) : left === 0 ? spent : budgets
    this.next[place] = after
    return after
  }

  /** The budgets after a step that has read this time, or none; `spent` if it cannot read that time. */
  read(budgets: number, nowMs: number | undefined): number {
    if (nowMs === undefined || budgets === spent) return budgets
    const moment = this.clocks.after(this.moment(budgets), nowMs)
    return moment === undefined ? spent : this.with(budgets, this.columns - 1, moment)
  }

  /** The outcomes of a step at the times that these budgets allow. */
  allowed(budgets: number, outcomes: Outcomes): Outcomes {
    return outcomes.at?.(this.moment(budgets)) ?? outcomes
  }

  /** The budgets with their columns permuted: column i gets the value of column `from[i]`. */
  permute(budgets: number, from: ReadonlyArray<number>): number {
    const start = this.rows.start(budgets)
    from.forEach((column, i) => this.scratch[i] = at(this.rows.ints, start + column))
    this.scratch[this.columns - 1] = this.moment(budgets)
    return this.intern()
  }

  private moment(budgets: number): number {
    return at(this.rows.ints, this.rows.end(budgets) - 1)
  }

  private with(budgets: number, column: number, value: number): number {
    this.scratch.set(this.rows.ints.subarray(this.rows.start(budgets), this.rows.end(budgets)))
    this.scratch[column] = value
    return this.intern()
  }

  private intern(): number {
    const known = this.rows.count
    const id = this.rows.intern(this.scratch, this.columns)
    if (id === known) {
      this.next = withRoom(this.next, (id + 1) * this.columns)
      this.next.fill(unknown, id * this.columns, (id + 1) * this.columns)
    }
    return id
  }
}

/**
 * A global state is a row of ids in these tables: the site of each actor, then the
 * history and the budgets.
 */
export interface Tables<H> {
  readonly layout: Layout
  readonly parts: Parts
  readonly histories: Histories<H>
  readonly sites: Sites
  readonly columns: Columns
  readonly budgets: Budgets
  readonly clocks: Clocks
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
  const clocks = new Clocks(layout.world)
  const actors = layout.actors.length
  return {
    layout,
    parts,
    histories,
    sites: new Sites(layout.world, parts),
    columns,
    budgets: new Budgets(columns.limits, clocks),
    clocks,
    steps: new Steps(layout, parts, histories, clocks),
    history: actors,
    budget: actors + 1,
    width: actors + 2,
  }
}

/** The approximate size of the tables, in bytes. */
export const bytes = <H>({ histories, parts, sites }: Tables<H>): number => parts.bytes + histories.bytes + sites.bytes
