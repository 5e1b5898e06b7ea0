/**
 * Reads and changes the rows of any service, as its operator. It needs none of the service's code.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import type { Exit } from "../wire/messages.ts"
import * as Wire from "../wire/rows.ts"
import { procedures, RowsRefused } from "../wire/rows.ts"
import { saysNoProcedure, saysNoService } from "../wire/wording.ts"
import type { CallError, QueryError } from "./errors.ts"
import { ReplicatedClient } from "./ReplicatedClient.ts"

type Read<A, R = never> = Effect.Effect<A, RowsRefused | QueryError, R>
type Change<A> = Effect.Effect<A, RowsRefused | CallError>

/** One table of a running cluster. Reads are linearizable, and a change takes effect once. */
export interface RemoteTable {
  readonly describe: Read<Wire.Description>
  readonly list: (selection: Wire.Selection) => Read<Wire.Page>
  readonly get: (asked: { readonly key: string }) => Read<Wire.Found>
  readonly check: (batch: Wire.Batch) => Read<Wire.Checked>
  readonly put: (put: Wire.Put) => Change<Wire.Changed>
  readonly delete: (asked: Wire.Delete) => Change<Wire.Changed>
  readonly write: (batch: Wire.Batch) => Change<Wire.Written>
}

const tooOld = "the leader is too old to show or change rows: upgrade every node first (see synod status)"

const explained = <E extends CallError>(error: E): E | RowsRefused => {
  if (error._tag !== "Rejected" || error.reason === "KeyReused") return error
  const { problem } = error
  if ([Wire.noOperator, Wire.noWriteSets].includes(problem)) return new RowsRefused({ reason: "Unsupported", problem })
  const isOld = saysNoProcedure(problem) || (saysNoService(problem) && problem.includes(Wire.directoryService))
  return new RowsRefused(isOld ? { reason: "Unsupported", problem: tooOld } : { reason: "Invalid", problem })
}

const answerOf = <A, E extends CallError>(
  success: Schema.Codec<A, unknown>,
  asked: Effect.Effect<Exit, E>,
): Effect.Effect<A, E | RowsRefused> =>
  Effect.flatMap(Effect.mapError(asked, explained), (exit) => {
    if (exit._tag === "Success") return Effect.succeed(Schema.decodeUnknownSync(success)(exit.value))
    if (exit._tag === "Failure") return Effect.fail(Schema.decodeUnknownSync(RowsRefused)(exit.error))
    return Effect.fail(
      new RowsRefused({ reason: "Conflict", problem: `the code of the service has failed: ${exit.defect}` }),
    )
  })

const query = <Payload extends Schema.Json, A>(
  client: ReplicatedClient["Service"],
  service: string,
  { name: procedure, success }: Wire.Procedure<Payload, A>,
  payload: Payload,
): Read<A> =>
  answerOf(success, Effect.map(client.query({ service, procedure, payload }, "linearizable"), ({ exit }) => exit))

/** The leader's services, and their tables. */
export const directory: Read<Wire.Directory, ReplicatedClient> = Effect.flatMap(
  ReplicatedClient,
  (client) => query(client, Wire.directoryService, procedures.directory, null),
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

/** All tables and services. */
export const tables: Read<Wire.Tables, ReplicatedClient> = Effect.gen(function* () {
  const [client, services] = [yield* ReplicatedClient, yield* directory]
  const readable = services.filter(({ problem, tables }) => problem === undefined && tables.length > 0)
  const found = yield* Effect.forEach(readable, ({ name }) => query(client, name, procedures.tables, null), {
    concurrency: 4,
  })
  return { tables: found.flat(), services: services.map(({ home: _home, tables: _, ...service }) => service) }
})

/** Fails unless an operator can read this service. */
export const checkService: (service: string) => Read<void, ReplicatedClient> = Effect.fnUntraced(function* (service) {
  const names = (yield* directory).map(({ name }) => name)
  if (!names.includes(service)) return yield* missing("service", service, names)
})

/** The state of a service outside its tables. */
export const state: (service: string) => Read<Wire.Rest, ReplicatedClient> = Effect.fnUntraced(function* (service) {
  yield* checkService(service)
  return yield* query(yield* ReplicatedClient, service, procedures.state, null)
})

/** Finds a table by its name. */
export const open: (table: string) => Read<RemoteTable, ReplicatedClient> = Effect.fnUntraced(function* (table) {
  const [client, services] = [yield* ReplicatedClient, yield* directory]
  const service = services.find(({ tables }) => tables.some(({ name }) => name === table))?.name
  if (service === undefined) return yield* missingTable(table, services)
  const call = <Payload extends Schema.Json, A>({ name, success }: Wire.Procedure<Payload, A>, payload: Payload) =>
    answerOf(success, client.call({ service, procedure: name, payload }))
  return {
    describe: query(client, service, procedures.describe, { table }),
    list: (selection) => query(client, service, procedures.list, { ...selection, table }),
    get: (asked) => query(client, service, procedures.get, { ...asked, table }),
    check: (batch) => query(client, service, procedures.check, { ...batch, table }),
    put: (put) => call(procedures.put, { ...put, table }),
    delete: (asked) => call(procedures.delete, { ...asked, table }),
    write: (batch) => call(procedures.write, { ...batch, table }),
  } satisfies RemoteTable
})
