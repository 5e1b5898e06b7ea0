/**
 * Measures the tables in the states of services.
 *
 * @module
 */
import { partAt, tablesIn } from "../../model/storable/tables.ts"
import { TableValue } from "../../model/table/value.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import type { TableSize } from "../wire/Status.ts"

/** Looks only where the initial states have tables, since a search of a large state would take long. */
export const tableSizesOf = ({ services }: StateMachine): ReadonlyArray<TableSize> =>
  Array.from(services.values()).flatMap(({ service: { initial, name }, state }) =>
    Array.from(tablesIn(initial)).flatMap(([path]) => {
      const part = state.obstacle === undefined ? partAt(state.value, path) : undefined
      if (!(part instanceof TableValue)) return []
      return [{ service: name, table: ["state", ...path].join("."), rows: part.size, weight: part.rows.weight }]
    })
  )
