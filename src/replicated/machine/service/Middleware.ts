/**
 * What clients and replicas both know of the middleware of a service.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import { Topics } from "../../wire/watches.ts"
import { propsOf, ReadOnly } from "./annotations.ts"

/** The classes of the middleware of these procedures. */
export type Of<Rpcs> = Rpcs extends { readonly middlewares: ReadonlySet<infer Class> } ? Class : never

/** The errors of the middleware of these procedures, at the node. */
export type Denial<Rpcs> = RpcMiddleware.Error<Rpc.Middleware<Rpcs>>

/** The errors of their middleware at the client. */
export type ClientError<Rpcs> = Rpcs extends
  { readonly middlewares: ReadonlySet<{ readonly "~ClientError": infer Error }> }
  ? [Of<Rpcs>] extends [never] ? never : Error
  : never

/** The Schema of the errors of a procedure and of its middleware. It needs no services. */
export const errorOf = (rpc: Rpc.Any): Schema.Codec<unknown, unknown> => {
  const { errorSchema, middlewares } = propsOf(rpc)
  const others = Array.from(middlewares, ({ error }) => error)
  const schema: Schema.Top = others.length === 0 ? errorSchema : Schema.Union([errorSchema, ...others])
  return schema as Schema.Codec<unknown, unknown>
}

/** The part of a service's definition that says what guards it. */
export interface Guarded {
  readonly rpcs: { readonly requests: ReadonlyMap<string, Rpc.Any> }
  readonly watchMiddleware?: ReadonlyArray<RpcMiddleware.AnyService> | undefined
}

/**
 * The middleware of all procedures, the innermost first. One that is outside another in some procedure stays there, since
 * it may provide what the other requires.
 */
const allOf = ({ rpcs }: Guarded): ReadonlyArray<RpcMiddleware.AnyService> => {
  const all: Array<RpcMiddleware.AnyService> = []
  for (const rpc of rpcs.requests.values()) {
    let outer = all.length
    for (const middleware of [...propsOf(rpc).middlewares].reverse()) {
      if (all.includes(middleware)) outer = all.indexOf(middleware)
      else all.splice(outer, 0, middleware)
    }
  }
  return all
}

const watch = Rpc.make("watch", { payload: { topics: Schema.optional(Topics) } }).annotate(ReadOnly, true)

/** The procedure that stands for the watches of a service, with the middleware that guards them. */
export const watchOf = (service: Guarded): Rpc.AnyWithProps =>
  (service.watchMiddleware ?? allOf(service)).reduce(
    (rpc: Rpc.Rpc<"watch", Schema.Top, Schema.Top, Schema.Top, RpcMiddleware.AnyService, unknown>, middleware) =>
      rpc.middleware(middleware),
    watch,
  )
