/**
 * A service in the form that the HTTP API needs: its endpoints, their errors, and who may reach them. Payloads, answers
 * and changes stay in the JSON of their Schemas.
 *
 * @module
 */
import { Context, type Schema, SchemaAST } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { violated } from "../../../internal/invariant.ts"
import { propsOf, watchOf } from "../../../replicated/machine/Middleware.ts"
import { compile, type Procedure } from "../../../replicated/machine/Procedure.ts"
import type { Any } from "../../../replicated/machine/Service.ts"
import type { Caller } from "../../../replicated/wire/calls.ts"
import type { HeaderFields } from "../../../replicated/wire/http.ts"
import type { SchemaCodec } from "../../../runtime/SchemaCodec.ts"
import * as Failures from "./Failures.ts"

/** A procedure as an endpoint. */
export interface Endpoint {
  readonly rpc: Rpc.AnyWithProps
  readonly isReadOnly: boolean
  /** Checks a payload; `undefined` if the procedure takes none. */
  readonly decode: SchemaCodec<unknown>["decode"] | undefined
  /** The status of a success. */
  readonly status: number
  readonly failures: ReadonlyArray<Failures.Failure>
  /** The errors of its middleware. */
  readonly denials: ReadonlyArray<Failures.Failure>
}

/** A service and its endpoints. */
export interface HttpService {
  readonly service: Any
  readonly endpoints: ReadonlyMap<string, Endpoint>
  /** Its watch; `undefined` if it has no changes. */
  readonly watch: Pick<Endpoint, "rpc" | "denials"> | undefined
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

const guardedOf = (service: string, rpc: Rpc.AnyWithProps): Pick<Endpoint, "rpc" | "denials"> => ({
  rpc,
  denials: [...rpc.middlewares].flatMap(({ error }) => Failures.of(service, error, Failures.forbidden)),
})

const endpointOf = (service: string, rpc: Rpc.AnyWithProps, { isReadOnly, payload }: Procedure): Endpoint => ({
  ...guardedOf(service, rpc),
  isReadOnly,
  decode: SchemaAST.isVoid(rpc.payloadSchema.ast) ? undefined : payload.decode,
  status: statusOf(rpc.successSchema),
  failures: Failures.of(service, rpc.errorSchema, Failures.conflict),
})

/** Prepares a service. */
export const compileHttp = (service: Any): HttpService => {
  const { changes, name, rpcs } = service
  const endpoints = new Map<string, Endpoint>()
  for (const [tag, procedure] of compile(service).procedures) {
    const rpc = rpcs.requests.get(tag) ?? violated(`${name}.${tag} was compiled, but is not declared`)
    endpoints.set(tag, endpointOf(name, propsOf(rpc), procedure))
  }
  return { service, endpoints, watch: SchemaAST.isNever(changes.ast) ? undefined : guardedOf(name, watchOf(service)) }
}

// ---------------------------------------------------------------------------------------------------------------------
// Who may reach a service by HTTP, and what its middleware learns about them.

/** How the node's port has let a request in. */
export interface Access {
  /** Stands for the address of a caller who needed no token, although the node has one. */
  readonly guest?: string | undefined
  /** Whether the header `Authorization` holds a token of the node. */
  readonly showsToken?: boolean | undefined
}

/** That of the current request. Default: the node has no token. */
export const Access: Context.Reference<Access> = Context.Reference<Access>("@synod/synod/services/http/Access", {
  defaultValue: () => ({}),
})

/** The caller of a request. Only middleware gets the headers, and never the node's token. */
export const callerOf = (rpc: Rpc.AnyWithProps, { guest, showsToken }: Access, headers: HeaderFields): Caller => {
  if (rpc.middlewares.size === 0) return { guest }
  const shown = Object.entries(headers).filter(([name]) => showsToken !== true || name !== "authorization")
  return { guest, headers: Object.fromEntries(shown) }
}

const ofService = new RegExp(`^${root}/([^/]+)/[^/]+$`)

const decoded = (text: string): string | undefined => {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}

/** Whether a path leads to a service that is open to callers without the node's token. */
export const isOpen = (services: ReadonlyArray<Any>, path: string): boolean => {
  const [, escaped] = ofService.exec(path) ?? []
  const name = escaped && decoded(escaped)
  return services.some((service) => service.open === true && service.name === name)
}
