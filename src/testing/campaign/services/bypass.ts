/**
 * Takes random calls past middleware, which would deny them all. Each call names what the middleware shall provide.
 *
 * @module
 */
import { Context, Effect, Layer, Schema } from "effect"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import type { Procedure } from "../../../replicated/client/Command.ts"
import { propsOf } from "../../../replicated/machine/Middleware.ts"
import { compile } from "../../../replicated/machine/Procedure.ts"
import { Values } from "../../../replicated/machine/Provided.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"

const header = "synod-provided"
const decode = Schema.decodeUnknownSync(Schema.fromJsonString(Values))

/** The keys of a service's middleware. */
export const middlewareOf = ({ rpcs, watchMiddleware = [] }: ReplicatedService.Any): ReadonlyArray<string> => {
  const all = [...rpcs.requests.values().flatMap((rpc) => propsOf(rpc).middlewares), ...watchMiddleware]
  return [...new Set(all.map(({ key }) => key))]
}

/** The same service with a stand-in for each of its middleware. */
export const bypassed = (service: ReplicatedService.Any): ReplicatedService.Any => {
  const keys = middlewareOf(service)
  if (keys.length === 0) return service
  const { provided } = compile(service)
  const standIn: RpcMiddleware.Any = (effect, { headers }) => {
    const services = provided.decode(decode(headers[header]))
    return typeof services === "string" ? Effect.die(new Error(services)) : Effect.provideContext(effect, services)
  }
  return {
    ...service,
    middleware: Layer.succeedContext(Context.makeUnsafe(new Map(keys.map((key) => [key, standIn])))),
  }
}

/** A call for which the stand-ins provide these values. */
export const providing = (call: Procedure, values: Values | undefined): Procedure =>
  values === undefined ? call : { ...call, headers: { [header]: JSON.stringify(values) } }
