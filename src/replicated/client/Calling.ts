/**
 * What happens to a request at the client before it is sent: its headers, its middleware, and its span.
 *
 * @module
 */
import { Context, Effect, Option } from "effect"
import * as Headers from "effect/http/Headers"
import type * as Rpc from "effect/rpc/Rpc"
import type { Request, RequestId } from "effect/rpc/RpcMessage"
import { attributesOf, isTraced } from "../machine/annotations.ts"
import type { Caller } from "../wire/calls.ts"

/** Options of a read, as in Effect's `RpcClient`. */
export interface ReadOptions {
  /** For the procedure's middleware. They are added to those of `RpcClient.withHeaders`. Default: none. */
  readonly headers?: Headers.Input | undefined
}

/** Options of a call, as in Effect's `RpcClient`. */
export interface CallOptions<Discard extends boolean = boolean> extends ReadOptions {
  /** Whether to drop the handler's result or error. The call still waits until it has taken effect. Default: no. */
  readonly discard?: Discard | undefined
}

/** `RpcClient.CurrentHeaders`. Its module would load Effect's sockets, workers and HTTP client. */
const CurrentHeaders = Context.Reference("effect/rpc/RpcClient/CurrentHeaders", { defaultValue: () => Headers.empty })

type Sent = Omit<Request<Rpc.Any>, "tag" | "payload"> & { readonly tag: string; readonly payload: unknown }

type Next<A> = (request: Sent) => Effect.Effect<A, unknown>

/** `RpcMiddleware.RpcMiddlewareClient`, which passes the result on without looking at it. */
type Middleware = <A>(
  options: { readonly rpc: Rpc.AnyWithProps; readonly request: Sent; readonly next: Next<A> },
) => Effect.Effect<A, unknown>

type Send<A> = (payload: unknown, caller: Caller | undefined) => Effect.Effect<A, unknown>

/** Prepares a request, and passes it to `send`. */
export type Calling = <A>(
  payload: unknown,
  options: ReadOptions | undefined,
  send: Send<A>,
) => Effect.Effect<A, unknown>

/** Nothing reads the headers of a procedure without middleware, so they stay here. */
const plain: Calling = (payload, _options, send) => send(payload, undefined)

let lastRequest = 0

const middlewareOf = (service: string, { middlewares }: Rpc.AnyWithProps, context: Context.Context<never>) =>
  Array.from(middlewares).flatMap(({ key, requiredForClient }) => {
    const middleware = Context.getOrUndefined(context, Context.Service<Middleware>(`${key}/Client`))
    if (middleware !== undefined) return [middleware]
    if (!requiredForClient) return []
    throw new Error(
      `a client of ${service} needs its part of the middleware "${key}"; provide RpcMiddleware.layerClient`,
    )
  })

const callerOf = ({ headers, sampled = true, spanId, traceId }: Sent): Caller => ({
  headers: { ...headers },
  span: traceId === undefined || spanId === undefined ? undefined : { traceId, spanId, sampled },
})

const prepared = (service: string, rpc: Rpc.AnyWithProps, context: Context.Context<never>): Calling => {
  const middleware = middlewareOf(service, rpc, context)
  const method = `${service}/${rpc._tag}`
  return <A>(payload: unknown, options: ReadOptions | undefined, send: Send<A>) => {
    const through = middleware.reduce<Next<A>>(
      (next, wrap) => (request) => wrap({ rpc, request, next }),
      (request) => Effect.suspend(() => send(request.payload, callerOf(request))),
    )
    const effect = Effect.gen(function* () {
      const span = Option.getOrUndefined(yield* Effect.option(Effect.currentParentSpan))
      return yield* through({
        _tag: "Request",
        // Effect's brand of a number.
        id: ++lastRequest as RequestId,
        tag: rpc._tag,
        payload,
        headers: Headers.merge(yield* CurrentHeaders, Headers.fromInput(options?.headers)),
        ...span && { traceId: span.traceId, spanId: span.spanId, sampled: span.sampled },
      })
    })
    if (!isTraced(rpc, "client")) return effect
    return Effect.withSpan(effect, method, { kind: "client", attributes: attributesOf(method) })
  }
}

/** Prepares the requests of a procedure with the middleware in a context. Throws if that lacks a required one. */
export const make = (service: string, rpc: Rpc.AnyWithProps): (context: Context.Context<never>) => Calling =>
  rpc.middlewares.size > 0 || isTraced(rpc, "client") || isTraced(rpc, "server")
    ? (context) => prepared(service, rpc, context)
    : () => plain
