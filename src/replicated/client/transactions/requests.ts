/**
 * The requests about transactions, as clients and other clusters make them.
 *
 * @module
 */
import { Effect } from "effect"
import type { SchemaCodec } from "../../../runtime/SchemaCodec.ts"
import type { TransactionQuery } from "../../wire/control.ts"
import { wrap } from "../../wire/envelopes.ts"
import type { Exit } from "../../wire/messages.ts"
import * as Wire from "../../wire/transactions.ts"
import { type CallError, type QueryError, Rejected } from "../errors.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"

const read = <A>({ decode }: SchemaCodec<A>, exit: Exit): Effect.Effect<A> =>
  exit._tag === "Success"
    ? Effect.orDie(decode(exit.value))
    : Effect.die(new Error(`a request about transactions was answered with ${JSON.stringify(exit)}`))

/** Older nodes take these requests for those of an unknown service. */
const explain = (error: QueryError): QueryError =>
  error._tag === "Rejected" && error.code === "NoService"
    ? new Rejected({ ...error, problem: "a node runs a version without transactions: upgrade all nodes" })
    : error

const ask = (client: ReplicatedClientService, request: TransactionQuery) =>
  Effect.mapError(client.query(wrap(request), "linearizable"), explain)

/** The client's cluster, and the service's time there. */
export const identify = (client: ReplicatedClientService): Effect.Effect<Wire.Identified, QueryError> =>
  Effect.flatMap(ask(client, { _tag: "Identify" }), ({ exit }) => read(Wire.identified(), exit))

/** Sends an order to the cluster with this id. */
export const send = (
  client: ReplicatedClientService,
  to: string,
  order: Wire.Order,
): Effect.Effect<Wire.Receipt, CallError> =>
  Effect.flatMap(
    client.call(wrap({ _tag: "Order", addressed: { to, order } })),
    (exit) => read(Wire.receipt(), exit),
  )

export const list = (client: ReplicatedClientService): Effect.Effect<ReadonlyArray<Wire.Listed>, QueryError> =>
  Effect.flatMap(ask(client, { _tag: "ListTransactions" }), ({ exit }) => read(Wire.list(), exit))

export const end = (client: ReplicatedClientService, ending: Wire.End): Effect.Effect<void, QueryError> =>
  Effect.asVoid(ask(client, { _tag: "EndTransaction", end: ending }))
