/**
 * The bounded choices of a model, and how often each may be used.
 *
 * @module
 */
import type { Layout } from "./Layout.ts"
import type { Crashes, Firings } from "./Model.ts"

/** The column of each bounded choice in the budgets. */
export interface Columns {
  /** The column of every unbounded choice. */
  readonly unlimited: number
  readonly loss: number
  readonly duplication: number
  readonly restarts: number
  readonly stops: number
  /** By slot, then by timer. */
  readonly timers: ReadonlyArray<ReadonlyArray<number>>
  /** By client. */
  readonly clients: ReadonlyArray<number>
  /** How often each choice may be used, by column. */
  readonly limits: ReadonlyArray<number>
}

const times = (crashes: Crashes = 0): number => typeof crashes === "number" ? crashes : crashes.times

/** Assigns a column to each bounded choice of a model. */
export const columnsOf = ({ nodes, slots, world }: Layout): Columns => {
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
    restarts: column(times(world.faults?.restarts)),
    stops: column(times(world.faults?.stops)),
    timers: slots.map(({ node, role }) => role.timers.map((name) => named.get(name)?.[node] ?? unlimited)),
    clients: (world.clients ?? []).map((client) => column(client.times ?? 1)),
    limits,
  }
}
