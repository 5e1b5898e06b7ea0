/**
 * Reads and changes the rows of any service, as its operator. It needs none of the service's code.
 *
 * @module
 */
import { Effect } from "effect"
import type * as Wire from "../../replicated/wire/rows.ts"
import { procedures, RowsRefused } from "../../replicated/wire/rows.ts"
import { each } from "./each.ts"
import { spread, sum } from "./tables.ts"
import { directoryAt, query, type Read, type RemoteTable, tableAt } from "../../replicated/client/RemoteTable.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"

export type { RemoteTable }

/** The leader's services, and their tables. */
export const directory: Read<Wire.Directory, ReplicatedClient> = Effect.flatMap(
  ReplicatedClient,
  directoryAt,
)

/** Suggests the names that begin alike, or else the likely ones. */
const missing = (what: string, name: string, known: ReadonlyArray<string>, likely = known): RowsRefused => {
  const [start = ""] = name.toLowerCase().split(".")
  const near = known.filter((other) => other.toLowerCase().startsWith(start))
  const problem = `there is no ${what} "${name}": use ${(near.length > 0 ? near : likely).join(", ") || "another name"}`
  return new RowsRefused({ reason: "NotFound", problem })
}

const missingTable = (table: string, services: Wire.Directory): RowsRefused => {
  const all = services.flatMap(({ tables }) => tables)
  const unprotected = all.filter(({ isProtected }) => !isProtected).map(({ name }) => name)
  return missing("table", table, all.map(({ name }) => name), unprotected.length > 0 ? unprotected : undefined)
}

const tablesOf = ({ home, name }: Wire.Directory[number]): Read<ReadonlyArray<Wire.TableInfo>, ReplicatedClient> => {
  const own = ReplicatedClient.use((client) => query(client, name, procedures.tables, null))
  return home !== "all" ? own : Effect.map(
    each(() => own),
    (all) => Array.from(Map.groupBy(all.flat(), ({ name }) => name).values(), (parts) => parts.reduce(sum)),
  )
}

/** All tables and services. */
export const tables: Read<Wire.Tables, ReplicatedClient> = Effect.gen(function* () {
  const services = yield* directory
  const readable = services.filter(({ problem, tables }) => problem === undefined && tables.length > 0)
  const found = yield* Effect.forEach(readable, tablesOf, { concurrency: 4 })
  return { tables: found.flat(), services: services.map(({ home: _home, tables: _, ...service }) => service) }
})

/** Fails unless an operator can read this service. */
export const checkService: (service: string) => Read<Wire.Directory[number], ReplicatedClient> = Effect.fnUntraced(
  function* (service) {
    const services = yield* directory
    return services.find(({ name }) => name === service) ??
      (yield* missing("service", service, services.map(({ name }) => name)))
  },
)

/** The state of a service outside its tables. */
export const state: (service: string) => Read<Wire.Rest, ReplicatedClient> = Effect.fnUntraced(function* (service) {
  // Actors have all their data in tables, so any partition will do.
  const routing = (yield* checkService(service)).home === "all" ? { isLocal: true } : {}
  return yield* query(yield* ReplicatedClient, service, procedures.state, null, routing)
})

/** Finds a table by its name. */
export const open: (table: string) => Read<RemoteTable, ReplicatedClient> = Effect.fnUntraced(function* (table) {
  const [client, services] = [yield* ReplicatedClient, yield* directory]
  const service = services.find(({ tables }) => tables.some(({ name }) => name === table))
  if (service === undefined) return yield* missingTable(table, services)
  return service.home === "all" ? yield* spread(client, service.name, table) : tableAt(client, service.name, table)
})
