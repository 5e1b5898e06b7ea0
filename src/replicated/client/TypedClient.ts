/**
 * The typed client of a service, where a call begins. A `Stub` checks the payload, runs the client's middleware, and
 * encodes the payload. `ReplicatedClient` carries the JSON to the cluster, and the stub decodes the answer.
 *
 * @module
 */
import { Cause, Context, Duration, Effect, Exit, type Fiber, Schema, SchemaIssue, Stream, Tracer } from "effect"
import * as Headers from "effect/http/Headers"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import type { Request, RequestId } from "effect/rpc/RpcMessage"
import { compiled } from "../../internal/compiled.ts"
import { once } from "../../internal/memoize.ts"
import { messageOf, thrownWithoutMessage } from "../../internal/messageOf.ts"
import { checkOptions, type Forms, IfObject } from "../../internal/options.ts"
import { clientKeyOf, currentHeadersKey } from "../../internal/private/effect.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import {
  attributesOf,
  defectSchemaOf,
  isTraced,
  NonTransactional,
  parseOptionsOf,
  propsOf,
  ReadOnly,
} from "../machine/service/annotations.ts"
import * as Middleware from "../machine/service/Middleware.ts"
import { routingOf } from "../machine/service/Placement.ts"
import type { Caller } from "../wire/calls.ts"
import type * as messages from "../wire/messages.ts"
import { concern, type Position, type Topics } from "../wire/watches.ts"
import type { Procedure } from "./calls.ts"
import type { CallError, QueryError, WatchError } from "./errors.ts"
import { type DeniedWatch, isDeniedWatch, preparers, watchWithFreshHeaders } from "./freshHeaders.ts"
import { ReplicatedClient } from "./ReplicatedClient.ts"
import type { ReplicatedClientService } from "./ReplicatedClientService.ts"
import { type Enclosing, inTransaction } from "./transactions/Current.ts"

/**
 * One function per procedure. A read-only procedure sees everything that was acknowledged before it began, and fails
 * only with `Unavailable`, `Rejected` or `TokenRefused`. A payload that does not match its Schema is a defect, and so
 * is a defect at the replicas.
 */
export type TypedClient<Rpcs extends Rpc.Any> = {
  readonly [
    // Two signatures, so that `Effect.forEach` still takes the function, although it passes an index too.
    R in Rpcs as R["_tag"]
  ]: {
    <const Discard extends boolean = false>(
      payload: Rpc.PayloadConstructor<R>,
      options: CallOptions<Discard>,
    ): Effect.Effect<
      Discard extends true ? void : Rpc.Success<R>,
      (Discard extends true ? Middleware.Denial<R> : Rpc.Error<R>) | Middleware.ClientError<R> | CallError
    >
    (
      payload: Rpc.PayloadConstructor<R>,
    ): Effect.Effect<Rpc.Success<R>, Rpc.Error<R> | Middleware.ClientError<R> | CallError>
  }
}

/**
 * An answer from the present state of one replica. The value was current at some time within `age` before the answer.
 */
export interface Stale<out A> {
  readonly value: A
  readonly age: Duration.Duration
}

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

/** A read with options, or without them. */
export interface Read<in Payload, out Result> {
  (payload: Payload, options: ReadOptions): Result
  (payload: Payload): Result
}

/** One function per read-only procedure, which any node answers at once. Calling another procedure is a defect. */
export type StaleClient<Rpcs extends Rpc.Any> = {
  readonly [R in Rpcs as R["_tag"]]: Read<
    Rpc.PayloadConstructor<R>,
    Effect.Effect<Stale<Rpc.Success<R>>, Rpc.Error<R> | Middleware.ClientError<R> | QueryError>
  >
}

/**
 * One function per read-only procedure. Its stream has the present answer, and a new one whenever that changes. Calling
 * another procedure is a defect.
 */
export type LiveClient<Rpcs extends Rpc.Any> = {
  readonly [R in Rpcs as R["_tag"]]: Read<
    Rpc.PayloadConstructor<R>,
    Stream.Stream<Rpc.Success<R>, Rpc.Error<R> | Middleware.ClientError<R> | QueryError, Needs<R>>
  >
}

/** The query behind a stream of a `LiveClient`. */
export interface LiveSource {
  /** Runs the client's middleware. */
  readonly prepare: Effect.Effect<Procedure, unknown>
  readonly decode: (exit: messages.Exit) => Effect.Effect<unknown, unknown>
}

/** The queries of the streams that live clients have made. */
export const liveSources: WeakMap<object, LiveSource> = new WeakMap()

/** The watched changes of one call, and the position of the watch after them. */
export interface Changes<out Change> extends Position {
  readonly changes: ReadonlyArray<Change>
}

/** Selects the changes to watch. */
export interface WatchOptions extends ReadOptions {
  /** The index of the first changes. Default: only new changes. */
  readonly from?: number | undefined
  /**
   * Continues after the last changes that another watch with `progress` delivered. Safer than `from`: if the cluster was
   * restored from a backup and does not have those changes, the watch fails with `ChangesCompacted`.
   */
  readonly after?: Position | undefined
  /** The topics to watch, one or a range. The service names the topics of its changes. Default: all changes. */
  readonly topics?: Topics | undefined
  /**
   * Whether to deliver positions to continue from. Each element then has an `epoch`. Elements with no changes show how far the
   * watch has come: the first at once, then one every few seconds while other topics change. Default: no.
   */
  readonly progress?: boolean | undefined
  /**
   * Whether to watch at the node that answers this client's calls. In a quiet cluster, followers learn of a change 2 ms
   * after their leader. Default: no, which spreads the watches over all nodes.
   */
  readonly atLeader?: boolean | undefined
}

const callForms: Forms<CallOptions> = { headers: "any", discard: "boolean" }

/** The forms of `WatchOptions`. */
export const watchForms: Forms<WatchOptions> = {
  from: "number",
  after: "object",
  topics: new IfObject({ prefix: "string", from: "string", to: "string" }),
  progress: "boolean",
  atLeader: "boolean",
  headers: "any",
}

/** The part of a service's definition that its clients need. */
export interface Definition<Rpcs extends Rpc.Any, Change> extends Middleware.Guarded {
  readonly name: string
  readonly rpcs: RpcGroup.RpcGroup<Rpcs>
  readonly changes: Schema.Codec<Change, unknown>
  readonly topics?: ((change: Change) => ReadonlyArray<string>) | undefined
}

/** What the clients of these procedures require: a connection, and the middleware that is `requiredForClient`. */
export type Needs<Rpcs> = ReplicatedClient | Rpc.MiddlewareClient<Rpcs>

/** Clients of a service. */
export interface Clients<Rpcs extends Rpc.Any, Change> {
  /** The typed client. It uses the `ReplicatedClient` of its context. */
  readonly client: Effect.Effect<TypedClient<Rpcs>, never, Needs<Rpcs>>
  /** A client for stale reads. They are cheaper, and work without a leader. */
  readonly stale: Effect.Effect<StaleClient<Rpcs>, never, Needs<Rpcs>>
  /**
   * Live queries. They continue when nodes fail, and never give an older answer after a newer one. If answers change
   * quickly, they skip to the latest.
   */
  readonly live: LiveClient<Rpcs>
  /** Watches the changes of the service. Each change comes once, and in order, even if nodes fail. */
  readonly watch: (
    options?: WatchOptions,
  ) => Stream.Stream<Changes<Change>, WatchError | Middleware.Denial<Rpcs> | Middleware.ClientError<Rpcs>, Needs<Rpcs>>
}

/** Makes the clients of a service. */
export const make = <Rpcs extends Rpc.Any, Change>(definition: Definition<Rpcs, Change>): Clients<Rpcs, Change> => {
  const { name: service, rpcs } = definition
  const procedures = Array.from(rpcs.requests.values(), (rpc) => makeStub(service, rpc))
  const each = (of: (procedure: Stub) => (payload: unknown, options?: CallOptions) => unknown): object =>
    Object.fromEntries(procedures.map((procedure) => {
      const subject = `${service}.${procedure.name}`
      const method = of(procedure)
      return [procedure.name, (payload: unknown, options?: CallOptions) => {
        // `Effect.forEach(payloads, client.Put)` passes an index.
        if (typeof options === "object") checkOptions(subject, options, callForms)
        return method(payload, options)
      }]
    }))
  const notReadOnly = (name: string, kind: string) =>
    new Error(`${service}.${name} has no ${kind} answer: it is not annotated as ReadOnly`)

  // The Schemas and the middleware of each procedure determine the types of its function.
  return {
    client: withClient((client, context) =>
      each(({ bind, decode, discard, isReadOnly }) => {
        const send = bind(context)
        const ask: Ask<messages.Exit> = (procedure, transaction) =>
          transaction !== undefined
            ? transaction.call(client, procedure, isReadOnly)
            : isReadOnly
            ? Effect.map(client.query(procedure, "linearizable"), ({ exit }) => exit)
            : client.call(procedure)
        const answered: Ask<unknown> = (procedure, transaction) => Effect.flatMap(ask(procedure, transaction), decode)
        const done: Ask<unknown> = (procedure, transaction) => Effect.flatMap(ask(procedure, transaction), discard)
        return (payload, options) => send(payload, options, options?.discard === true ? done : answered)
      }) as TypedClient<Rpcs>
    ),
    stale: withClient((client, context) =>
      each(({ bind, decode, isReadOnly, name }) => {
        if (!isReadOnly) return () => Effect.die(notReadOnly(name, "stale"))
        const send = bind(context)
        return (payload, options) =>
          send(payload, options, (procedure) =>
            Effect.flatMap(
              client.query(procedure, "stale"),
              ({ ageMs, exit }) => Effect.map(decode(exit), (value) => ({ value, age: Duration.millis(ageMs) })),
            ))
      }) as StaleClient<Rpcs>
    ),
    live: each(({ bind, decode, isReadOnly, name }) => (payload, options) => {
      const prepare = Effect.contextWith((context: Context.Context<never>) => {
        if (!isReadOnly) return Effect.die(notReadOnly(name, "live"))
        const prepared = bind(context)(payload, options, Effect.succeed)
        return Effect.tap(
          prepared,
          (one) => Effect.sync(() => preparers.set(one, Effect.setContext(prepared, context))),
        )
      })
      const answers = Effect.zipWith(prepare, ReplicatedClient, (procedure, { live }) => live(procedure))
      const stream = Stream.mapEffect(Stream.unwrap(answers), decode)
      liveSources.set(stream, { prepare, decode })
      return stream
    }) as LiveClient<Rpcs>,
    watch: watching(definition) as Clients<Rpcs, Change>["watch"],
  }
}

const withClient = <A>(
  use: (client: ReplicatedClientService, context: Context.Context<never>) => A,
): Effect.Effect<A, never, ReplicatedClient> =>
  Effect.contextWith((context: Context.Context<ReplicatedClient>) =>
    Effect.succeed(use(Context.get(context, ReplicatedClient), context))
  )

const watching = <Rpcs extends Rpc.Any, Change>(definition: Definition<Rpcs, Change>) => {
  const { changes, name: service, topics: topicsOf } = definition
  const stub = makeStub(service, Middleware.watchOf(definition))
  const several = SchemaCodec.make(Schema.Array(changes))
  const typed = ({ denial }: DeniedWatch): Effect.Effect<never, unknown> =>
    Effect.flatMap(Effect.flip(stub.decode({ _tag: "Failure", error: denial })), Effect.fail)
  return (
    given: WatchOptions = {},
  ): Stream.Stream<Changes<Change>, unknown, ReplicatedClient> => {
    checkOptions(`${service}.watch`, given, watchForms)
    const { after, from, headers, ...options } = given
    const { progress = false, topics } = options
    const concerns = (change: Change) => topics === undefined || concern(topics, topicsOf?.(change))
    const prepare = Effect.contextWith((context: Context.Context<never>) =>
      stub.bind(context)({ topics }, { headers }, Effect.succeed)
    )
    const open = ({ headers, span }: Procedure, last: Position | undefined) =>
      Stream.unwrap(withClient((client) =>
        client.watch(service, last === undefined ? from ?? null : last.index + 1, {
          ...options,
          // With new headers, it goes on from its position.
          ...headers !== undefined && { progress: true },
          epoch: last?.epoch,
          headers,
          span,
        })
      ))
    return watchWithFreshHeaders(prepare, open, after).pipe(
      Stream.catchIf(isDeniedWatch, (error) => Stream.fromEffect(typed(error))),
      Stream.mapEffect(({ changes, epoch, index }) =>
        Effect.map(
          orMismatch(service, "watch", several.decode(changes)),
          (all) => ({ index, ...progress ? { epoch } : {}, changes: all.filter(concerns) }),
        )
      ),
      // A node of an older version sends all changes.
      Stream.filter(({ changes }) => progress || changes.length > 0),
    )
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A procedure as a client calls it: its Schemas are compiled, and its types erased.

/** Sends a request, given the transaction that its caller runs in. */
type Ask<A> = (procedure: Procedure, transaction: Enclosing | undefined) => Effect.Effect<A, unknown>

/** Makes a request, sends it through the client's middleware, and passes it to `ask`. */
type Send = <A>(payload: unknown, options: ReadOptions | undefined, ask: Ask<A>) => Effect.Effect<A, unknown>

/** A procedure of a service. */
interface Stub {
  readonly name: string
  readonly isReadOnly: boolean
  /** Takes the client's middleware from a context. Throws if that lacks a required one. */
  readonly bind: (context: Context.Context<never>) => Send
  readonly decode: (exit: messages.Exit) => Effect.Effect<unknown, unknown>
  /** Decodes an answer, but drops the handler's result or error. */
  readonly discard: (exit: messages.Exit) => Effect.Effect<unknown, unknown>
}

/** A Schema's `make` throws an error that has its details only in its cause. */
const detailOf = (error: unknown): string =>
  error instanceof Error && SchemaIssue.isIssue(error.cause)
    ? SchemaIssue.makeFormatterDefault()(error.cause)
    : messageOf(error)

/** Compiles a procedure. */
const makeStub = (service: string, rpc: Rpc.Any): Stub => {
  const props = propsOf(rpc)
  const { _tag: procedure, annotations, middlewares, payloadSchema, successSchema } = props
  const codec = (schema: Schema.Top) => SchemaCodec.make(schema as Schema.Codec<unknown, unknown>, parseOptionsOf(rpc))
  const payloads = codec(payloadSchema)
  const successes = codec(successSchema)
  const errors = codec(Middleware.errorOf(rpc))
  const defectSchema = defectSchemaOf(rpc)
  const defects = defectSchema && codec(defectSchema)
  const isReadOnly = Context.get(annotations, ReadOnly)
  const routing = routingOf(rpc)
  const isTransactional = !Context.get(annotations, NonTransactional)
  // Nothing reads the headers of such a procedure, so they stay here.
  const isPlain = middlewares.size === 0 && !isTraced(props, "client") && !isTraced(props, "server")
  const checked = <A>(use: (payload: unknown) => A) => (payload: unknown): A => {
    try {
      return use(payload)
    } catch (cause) {
      const problem = `${service}.${procedure} was called with a payload that does not match its Schema`
      throw new Error(`${problem}: ${detailOf(cause)}`)
    }
  }
  const maker = once(() => compiled(payloadSchema))
  const construct = checked((payload) => maker().make(payload))
  const encode = checked(payloads.encode)
  const decode = (exit: messages.Exit): Effect.Effect<unknown, unknown> => {
    switch (exit._tag) {
      case "Success":
        return orMismatch(service, procedure, successes.decode(exit.value))
      case "Failure":
        return Effect.flatMap(orMismatch(service, procedure, errors.decode(exit.error)), Effect.fail)
      case "Died":
        return defects === undefined || exit.value === undefined
          ? Effect.die(
            new Error(`${service}.${procedure} died at the replicas: ${exit.defect || thrownWithoutMessage}`),
          )
          : Effect.flatMap(orMismatch(service, procedure, defects.decode(exit.value)), Effect.die)
    }
  }
  const send = <A>(fiber: Fiber.Fiber<unknown, unknown>, made: unknown, caller: Caller | undefined, ask: Ask<A>) => {
    const asked = { service, procedure, payload: encode(made), ...routing, ...caller }
    return isTransactional ? inTransaction(fiber, asked, isReadOnly, ask) : ask(asked, undefined)
  }
  return {
    name: procedure,
    isReadOnly,
    bind: (context) => {
      if (isPlain) return (payload, _, ask) => Effect.withFiber((at) => send(at, construct(payload), undefined, ask))
      const prepare = makePrepare(service, props, context)
      return (payload, options, ask) =>
        Effect.withFiber((at) => prepare(construct(payload), options, (made, caller) => send(at, made, caller, ask)))
    },
    decode,
    discard: (exit) => exit._tag === "Died" || (exit._tag === "Failure" && exit.isDenial) ? decode(exit) : Effect.void,
  }
}

/** An answer that does not match its Schema is a defect: the call took effect, and repeating it would not help. */
const orMismatch = <A>(
  service: string,
  procedure: string,
  decoded: Exit.Exit<A, Schema.SchemaError>,
): Effect.Effect<A> =>
  Exit.isSuccess(decoded) ? Effect.succeed(decoded.value) : Effect.die(
    new Error(
      `${service}.${procedure} was answered, but the answer does not match the Schema here: ` +
        "give clients and replicas the same version of the service. A repeated call gets its first answer, so after " +
        "a deploy the Schema must still accept old ones",
      { cause: Cause.squash(decoded.cause) },
    ),
  )

// ---------------------------------------------------------------------------------------------------------------------
// What happens to a request before it is sent: its headers, its middleware, and its span.

const CurrentHeaders = Context.Reference(currentHeadersKey, { defaultValue: () => Headers.empty })

type RpcRequest = Omit<Request<Rpc.Any>, "tag" | "payload"> & { readonly tag: string; readonly payload: unknown }

type Next<A> = (request: RpcRequest) => Effect.Effect<A, unknown>

/** `RpcMiddleware.RpcMiddlewareClient`, which passes the result on without looking at it. */
type ClientMiddleware = <A>(
  options: { readonly rpc: Rpc.AnyWithProps; readonly request: RpcRequest; readonly next: Next<A> },
) => Effect.Effect<A, unknown>

type OnPrepared<A> = (payload: unknown, caller: Caller | undefined) => Effect.Effect<A, unknown>

/** Prepares a request, and passes it to `send`. */
type Prepare = <A>(payload: unknown, options: ReadOptions | undefined, send: OnPrepared<A>) => Effect.Effect<A, unknown>

let lastRequest = 0

const middlewareOf = (service: string, { middlewares }: Rpc.AnyWithProps, context: Context.Context<never>) =>
  Array.from(middlewares).flatMap(({ key, requiredForClient }) => {
    const middleware = Context.getOrUndefined(context, Context.Service<ClientMiddleware>(clientKeyOf(key)))
    if (middleware !== undefined) return [middleware]
    if (!requiredForClient) return []
    throw new Error(
      `a client of ${service} needs its part of the middleware "${key}"; provide RpcMiddleware.layerClient`,
    )
  })

const callerOf = ({ headers, sampled = true, spanId, traceId }: RpcRequest): Caller => ({
  headers: { ...headers },
  span: traceId === undefined || spanId === undefined ? undefined : { traceId, spanId, sampled },
})

/** Prepares the requests of a procedure with the middleware in a context. Throws if that lacks a required one. */
const makePrepare = (service: string, rpc: Rpc.AnyWithProps, context: Context.Context<never>): Prepare => {
  const middleware = middlewareOf(service, rpc, context)
  const method = `${service}/${rpc._tag}`
  return <A>(payload: unknown, options: ReadOptions | undefined, send: OnPrepared<A>) => {
    const through = middleware.reduce<Next<A>>(
      (next, wrap) => (request) => wrap({ rpc, request, next }),
      (request) => Effect.suspend(() => send(request.payload, callerOf(request))),
    )
    const effect = Effect.withFiber((fiber) => {
      // Without a span, `Effect.currentParentSpan` would make an error and its stack trace for each call.
      const span = Context.getOrUndefined(fiber.context, Tracer.ParentSpan)
      return through({
        _tag: "Request",
        // Effect's brand of a number.
        id: ++lastRequest as RequestId,
        tag: rpc._tag,
        payload,
        headers: Headers.merge(fiber.getRef(CurrentHeaders), Headers.fromInput(options?.headers)),
        ...span && { traceId: span.traceId, spanId: span.spanId, sampled: span.sampled },
      })
    })
    if (!isTraced(rpc, "client")) return effect
    return Effect.withSpan(effect, method, { kind: "client", attributes: attributesOf(method) })
  }
}
