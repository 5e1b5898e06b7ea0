/**
 * What a node does with a call before its handler runs.
 *
 * @module
 */
import type { Context } from "effect"
import type { Procedure } from "../../../replicated/client/calls.ts"
import { propsOf } from "../../../replicated/machine/service/annotations.ts"
import { compile } from "../../../replicated/machine/service/Procedure.ts"
import type { Any } from "../../../replicated/machine/service/Service.ts"
import type { Call } from "../Step.ts"
import { fieldOf, keysOf } from "./Contents.ts"
import type { Request } from "./Machine.ts"

/** The services of a node, by name. */
export type Catalog = ReadonlyMap<string, Any>

/** A call with the key that its client has chosen, if any. */
export type Admitted = Request & Pick<Procedure, "idempotencyKey">

/** The request behind a step; `undefined` if no client could make it. */
export const requestOf = (
  catalog: Catalog,
  { caller, payload, procedure, to: [service, key] }: Omit<Call, "_tag">,
): Request | undefined => {
  const definition = catalog.get(service)
  const found = definition && compile(definition).procedures.get(procedure)
  if (found === undefined || found.access === "handlers") return undefined
  return { service, procedure, payload: found.actorKeys ? { key, payload } : payload, provided: caller }
}

/** The step that makes a request. */
export const callOf = (catalog: Catalog, { payload, procedure, provided, service }: Request): Call => {
  const definition = catalog.get(service)
  const isOfActor = definition && compile(definition).procedures.get(procedure)?.actorKeys !== undefined
  const to = [service, isOfActor ? fieldOf(payload, "key") : null] as const
  const own = isOfActor ? fieldOf(payload, "payload") : payload
  return { _tag: "Call", to, procedure, payload: own, ...provided && { caller: provided } }
}

/** Admits the call of a job or a scenario, or says why the search cannot. Its context stands for the middleware. */
export const admit = (catalog: Catalog, call: Procedure, context: Context.Context<never>): Admitted | string => {
  const { idempotencyKey, payload, procedure, service } = call
  const definition = catalog.get(service)
  const rpc = definition?.rpcs.requests.get(procedure)
  const calls = `it calls ${service}.${procedure}`
  if (definition === undefined || rpc === undefined) return `${calls}, which is not among the services of the search`
  const { procedures, provided: codec } = compile(definition)
  if (procedures.get(procedure)?.access === "handlers") return `${calls}, which is internal`
  const request = { service, procedure, payload, ...idempotencyKey !== undefined && { idempotencyKey } }
  if (propsOf(rpc).middlewares.size === 0) return request
  const provided = codec.encode(context)
  return codec.schemas.size === 0 || Object.keys(provided).length > 0
    ? { ...request, provided }
    : `${calls} through middleware, which does not run here; give the call its caller with Effect.provideService`
}

/** Whether a request is a query. */
export const isReadOnly = (catalog: Catalog, { procedure, service }: Request): boolean => {
  const definition = catalog.get(service)
  return definition !== undefined && compile(definition).procedures.get(procedure)?.isReadOnly === true
}

/** Whether a service is a type of actor. */
export const isOfActors = (service: Any): boolean => keysOf(compile(service)) !== undefined
