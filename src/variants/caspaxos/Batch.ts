/**
 * The change function of CASPaxos: some requests of one node, which take effect together and at most once.
 *
 * @module
 */
import { Schema } from "effect"
import { RegisterProtocol } from "../../protocols/mod.ts"
import { Address, type Ballot } from "../../role/mod.ts"
import type { Contents } from "./messages.ts"

/** A client's `Change`, and where to send the answer. */
export const Request = Schema.Struct({
  client: Address.Address,
  request: Schema.Natural,
  operation: RegisterProtocol.Operation,
})
export type Request = typeof Request.Type

/** Requests, and the attempts to get them accepted. */
export const Batch = Schema.Struct({
  requests: Schema.Array(Request),
  /** How many ballots the proposer has tried for them. */
  attempts: Schema.Natural,
  /** For each round in which it applied them, the value that they found. */
  found: Schema.Record(Schema.String, Schema.Json),
})
export type Batch = typeof Batch.Type

/** Requests that have not been tried yet. */
export const make = (requests: ReadonlyArray<Request>): Batch => ({ requests, attempts: 0, found: {} })

/** A batch that has been applied. */
export interface Applied {
  readonly batch: Batch
  /** The value that its first request found. */
  readonly found: Schema.Json
  /** The state to propose. */
  readonly contents: Contents
}

/**
 * Applies the batch to the register's current state. An earlier attempt may be part of that state, even if it met a
 * conflict: another proposer may have adopted it. Then the state stays as it is.
 */
export const apply = (batch: Batch, current: Contents, { node, round }: Ballot.Ballot): Applied => {
  const last = current.changedIn[node]
  const earlier = last === undefined ? undefined : batch.found[last]
  if (earlier !== undefined) return { batch, found: earlier, contents: current }
  const found = current.value
  const value = batch.requests.reduce((value, { operation }) => RegisterProtocol.apply(operation, value), found)
  return {
    batch: { ...batch, found: { ...batch.found, [round]: found } },
    found,
    contents: { value, changedIn: { ...current.changedIn, [node]: round } },
  }
}

/** The answer to each request, if the first one found this value. */
export function* answers(batch: Batch, found: Schema.Json): Generator<[Address.Address, RegisterProtocol.Changed]> {
  let before = found
  for (const { client, operation, request } of batch.requests) {
    yield [client, RegisterProtocol.Changed({ request, before })]
    before = RegisterProtocol.apply(operation, before)
  }
}
