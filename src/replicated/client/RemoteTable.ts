/**
 * Sends an operator's requests about rows to one cluster.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { codeOfDefect } from "../wire/codes.ts"
import { tagOf, wrap } from "../wire/envelopes.ts"
import type { Exit } from "../wire/messages.ts"
import * as Wire from "../wire/rows.ts"
import { procedures, RowsRefused } from "../wire/rows.ts"
import type { Procedure } from "./calls.ts"
import type { CallError, QueryError } from "./errors.ts"
import type { ReplicatedClientService as Client } from "./ReplicatedClientService.ts"

type Routing = Pick<Procedure, "bucketOf" | "isLocal">
export type Read<A, R = never> = Effect.Effect<A, RowsRefused | QueryError, R>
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
  const { code, problem } = error
  if (code === "Unsupported") return new RowsRefused({ reason: "Unsupported", problem })
  const isOld = code === "NoProcedure" || (code === "NoService" && tagOf(error) === "ListServices")
  return new RowsRefused(isOld ? { reason: "Unsupported", problem: tooOld } : { reason: "Invalid", problem })
}

/** A cursor of this length fills half of a frame of the default size. */
const longCursorLength = 2 ** 19

const blamingCursor = <E>(error: E, { after }: Wire.Selection): E | RowsRefused => {
  if (!(error instanceof RowsRefused) || after === undefined || after.length < longCursorLength) return error
  const problem = "the last page ended on a very long key or indexed value; list by another index, or use a range " +
    `that begins after that row (${error.problem})`
  return new RowsRefused({ reason: error.reason, problem })
}

const answerOf = <A, E extends CallError>(
  success: Schema.Codec<A, unknown>,
  asked: Effect.Effect<Exit, E>,
): Effect.Effect<A, E | RowsRefused> =>
  Effect.flatMap(Effect.mapError(asked, explained), (exit) => {
    if (exit._tag === "Success") return Effect.succeed(Schema.decodeUnknownSync(success)(exit.value))
    if (exit._tag === "Failure") return Effect.fail(Schema.decodeUnknownSync(RowsRefused)(exit.error))
    const code = codeOfDefect(exit)
    const problem = `the code of the service has failed: ${exit.defect}`
    return Effect.fail(new RowsRefused({ reason: "Conflict", problem, ...code !== "Thrown" && { code } }))
  })

export const directoryAt = (client: Client): Read<Wire.Directory> =>
  answerOf(Wire.Directory, Effect.map(client.query(wrap({ _tag: "ListServices" }), "linearizable"), ({ exit }) => exit))

export const query = <Payload extends Schema.Json, A>(
  client: Client,
  service: string,
  { name: procedure, success }: Wire.Procedure<Payload, A>,
  payload: Payload,
  routing?: Routing,
): Read<A> =>
  answerOf(
    success,
    Effect.map(client.query({ service, procedure, payload, ...routing }, "linearizable"), ({ exit }) => exit),
  )

/** A table as one cluster has it. */
export const tableAt = (client: Client, service: string, table: string, routing?: Routing) => {
  const ask = <Payload extends Schema.Json, A>(procedure: Wire.Procedure<Payload, A>, payload: Payload) =>
    query(client, service, procedure, payload, routing)
  const call = <Payload extends Schema.Json, A>({ name, success }: Wire.Procedure<Payload, A>, payload: Payload) =>
    answerOf(success, client.call({ service, procedure: name, payload, ...routing }))
  return {
    describe: ask(procedures.describe, { table }),
    list: (selection: Wire.Selection) =>
      Effect.mapError(ask(procedures.list, { ...selection, table }), (error) => blamingCursor(error, selection)),
    get: (asked: { readonly key: string }) => ask(procedures.get, { ...asked, table }),
    locate: (rows: Wire.Batch["rows"]) => ask(procedures.locate, { rows, table }),
    check: (batch: Wire.Batch) => ask(procedures.check, { ...batch, table }),
    put: (put: Wire.Put) => call(procedures.put, { ...put, table }),
    delete: (asked: Wire.Delete) => call(procedures.delete, { ...asked, table }),
    write: (batch: Wire.Batch) => call(procedures.write, { ...batch, table }),
  }
}
