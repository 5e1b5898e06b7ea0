/**
 * A service in the form that the HTTP API needs. Payloads, answers and changes stay in the JSON of their Schemas.
 *
 * @module
 */
import { Context, type Schema, SchemaAST } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import * as Exact from "../../../replicated/machine/Exact.ts"
import { ReadOnly } from "../../../replicated/machine/ReadOnly.ts"
import type { Any } from "../../../replicated/machine/Service.ts"
import type { Edge } from "../../../runtime/Edge.ts"
import * as Failures from "./Failures.ts"

/** A procedure as an endpoint. */
export interface Endpoint {
  readonly rpc: Rpc.AnyWithProps
  readonly isReadOnly: boolean
  /** Checks a payload; `undefined` if the procedure takes none. */
  readonly decode: Edge<unknown>["decode"] | undefined
  /** The status of a success. */
  readonly status: number
  readonly failures: ReadonlyArray<Failures.Failure>
}

/** A service and its endpoints. */
export interface Offer {
  readonly service: Any
  readonly endpoints: ReadonlyMap<string, Endpoint>
  readonly hasChanges: boolean
}

/** The path below which all services are. */
export const root = "/v1/services"

/** The status of a success without a value. */
export const noContent = 204

const statusOf = ({ ast }: Schema.Top): number => {
  if (SchemaAST.isVoid(ast)) return noContent
  const asked = Failures.statusOf(ast)
  return asked === 201 || asked === 202 ? asked : 200
}

const endpointOf = (service: Any, any: Rpc.Any): Endpoint => {
  // Every procedure of an RpcGroup has these properties, and its Schemas need no services.
  const rpc = any as Rpc.AnyWithProps
  const payload = rpc.payloadSchema as Schema.Codec<unknown, unknown>
  return {
    rpc,
    isReadOnly: Context.get(rpc.annotations, ReadOnly),
    decode: SchemaAST.isVoid(payload.ast) ? undefined : Exact.make(payload).decode,
    status: statusOf(rpc.successSchema),
    failures: Failures.of(service.name, rpc.errorSchema, Failures.conflict),
  }
}

/** Prepares a service. */
export const make = (service: Any): Offer => ({
  service,
  endpoints: new Map(Array.from(service.rpcs.requests, ([name, rpc]) => [name, endpointOf(service, rpc)])),
  hasChanges: !SchemaAST.isNever(service.changes.ast),
})
