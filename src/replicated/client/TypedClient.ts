/**
 * The typed client of a service.
 *
 * @module
 */
import { Cause, Context, Duration, Effect, Exit, Schema, SchemaIssue, Stream } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Edge from "../../runtime/Edge.ts"
import type * as messages from "../wire/messages.ts"
import type { Position } from "../wire/Position.ts"
import { ReadOnly } from "../machine/ReadOnly.ts"
import { concern, type Topics } from "../wire/Topics.ts"
import type { CallError, QueryError, WatchError } from "./errors.ts"
import type { Procedure } from "./Command.ts"
import { ReplicatedClient } from "./ReplicatedClient.ts"

/**
 * One function per procedure. A read-only procedure sees everything that was acknowledged before it began, and fails
 * only with `Unavailable`, `Rejected` or `TokenRefused`. A payload that does not match its Schema is a defect, and so
 * is a defect at the replicas.
 */
export type TypedClient<Rpcs extends Rpc.Any> = {
  readonly [R in Rpcs as R["_tag"]]: (
    payload: Rpc.PayloadConstructor<R>,
  ) => Effect.Effect<Rpc.Success<R>, Rpc.Error<R> | CallError>
}

/**
 * An answer from the present state of one replica. The value was current at some time within `age` before the answer.
 */
export interface Stale<out A> {
  readonly value: A
  readonly age: Duration.Duration
}

/** One function per read-only procedure, which any node answers at once. Calling another procedure is a defect. */
export type StaleClient<Rpcs extends Rpc.Any> = {
  readonly [R in Rpcs as R["_tag"]]: (
    payload: Rpc.PayloadConstructor<R>,
  ) => Effect.Effect<Stale<Rpc.Success<R>>, Rpc.Error<R> | QueryError>
}

/**
 * One function per read-only procedure. Its stream has the present answer, and a new one whenever that changes. Calling
 * another procedure is a defect.
 */
export type LiveClient<Rpcs extends Rpc.Any> = {
  readonly [R in Rpcs as R["_tag"]]: (
    payload: Rpc.PayloadConstructor<R>,
  ) => Stream.Stream<Rpc.Success<R>, Rpc.Error<R> | QueryError, ReplicatedClient>
}

/** The watched changes of one call, and the position of the watch after them. */
export interface Changes<out Change> extends Position {
  readonly changes: ReadonlyArray<Change>
}

/** Selects the changes to watch. */
export interface WatchOptions {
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
   * Whether to watch at the node that answers this client's calls. In a quiet cluster, followers learn of a change 10 ms
   * after their leader. Default: no, which spreads the watches over all nodes.
   */
  readonly atLeader?: boolean | undefined
}

/** The part of a service's definition that its clients need. */
export interface Definition<Rpcs extends Rpc.Any, Change> {
  readonly name: string
  readonly rpcs: RpcGroup.RpcGroup<Rpcs>
  readonly changes: Schema.Codec<Change, unknown>
  readonly topics?: ((change: Change) => ReadonlyArray<string>) | undefined
}

/** Clients of a service. */
export interface Clients<Rpcs extends Rpc.Any, Change> {
  /** The typed client. It uses the `ReplicatedClient` of its context. */
  readonly client: Effect.Effect<TypedClient<Rpcs>, never, ReplicatedClient>
  /** A client for stale reads. They are cheaper, and work without a leader. */
  readonly stale: Effect.Effect<StaleClient<Rpcs>, never, ReplicatedClient>
  /**
   * Live queries. They continue when nodes fail, and never give an older answer after a newer one. If answers change
   * quickly, they skip to the latest.
   */
  readonly live: LiveClient<Rpcs>
  /** Watches the changes of the service. Each change comes once, and in order, even if nodes fail. */
  readonly watch: (options?: WatchOptions) => Stream.Stream<Changes<Change>, WatchError, ReplicatedClient>
}

/** Makes the clients of a service. */
export const make = <Rpcs extends Rpc.Any, Change>(
  { changes, name: service, rpcs, topics: topicsOf }: Definition<Rpcs, Change>,
): Clients<Rpcs, Change> => {
  const procedures = Array.from(rpcs.requests.values(), (rpc) => compile(service, rpc))
  const several = Edge.make(Schema.Array(changes))
  const each = (of: (procedure: Compiled) => (payload: unknown) => unknown): object =>
    Object.fromEntries(procedures.map((procedure) => [procedure.name, of(procedure)]))

  // The Schemas of each procedure determine the types of its function.
  return {
    client: Effect.map(
      ReplicatedClient,
      (client) =>
        each(({ decode, isReadOnly, prepare }) =>
          isReadOnly
            ? (payload) =>
              Effect.flatMap(
                Effect.suspend(() => client.query(prepare(payload), "linearizable")),
                ({ exit }) => decode(exit),
              )
            : (payload) => Effect.flatMap(Effect.suspend(() => client.call(prepare(payload))), decode)
        ) as TypedClient<Rpcs>,
    ),
    stale: Effect.map(
      ReplicatedClient,
      (client) =>
        each(({ decode, isReadOnly, name, prepare }) => (payload) =>
          isReadOnly
            ? Effect.flatMap(
              Effect.suspend(() => client.query(prepare(payload), "stale")),
              ({ ageMs, exit }) => Effect.map(decode(exit), (value) => ({ value, age: Duration.millis(ageMs) })),
            )
            : Effect.die(new Error(`${service}.${name} has no stale answer: it is not annotated as ReadOnly`))
        ) as StaleClient<Rpcs>,
    ),
    live: each(({ decode, isReadOnly, name, prepare }) => (payload) =>
      isReadOnly
        ? Stream.mapEffect(Stream.unwrap(Effect.map(ReplicatedClient, ({ live }) => live(prepare(payload)))), decode)
        : Stream.die(new Error(`${service}.${name} has no live answer: it is not annotated as ReadOnly`))
    ) as LiveClient<Rpcs>,
    watch: ({ after, from, ...options } = {}) => {
      const { progress = false, topics } = options
      const start = after === undefined ? from ?? null : after.index + 1
      const concerns = (change: Change) => topics === undefined || concern(topics, topicsOf?.(change))
      return Stream.unwrap(
        Effect.map(ReplicatedClient, (client) => client.watch(service, start, { ...options, epoch: after?.epoch })),
      ).pipe(
        Stream.mapEffect(({ changes, epoch, index }) =>
          Effect.map(
            understand(service, "watch", several.decode(changes)),
            (all) => ({ index, ...progress ? { epoch } : {}, changes: all.filter(concerns) }),
          )
        ),
        // A node of an older version sends all changes.
        Stream.filter(({ changes }) => progress || changes.length > 0),
      )
    },
  }
}

/** A procedure with its Schemas compiled and its types erased. */
interface Compiled {
  readonly name: string
  readonly isReadOnly: boolean
  readonly prepare: (payload: unknown) => Procedure
  readonly decode: (exit: messages.Exit) => Effect.Effect<unknown, unknown>
}

/** A Schema's `make` throws an error that has its details only in its cause. */
const detailOf = (error: unknown): string =>
  error instanceof Error && SchemaIssue.isIssue(error.cause)
    ? SchemaIssue.makeFormatterDefault()(error.cause)
    : messageOf(error)

const compile = (service: string, rpc: Rpc.Any): Compiled => {
  // Every procedure of an RpcGroup has these properties.
  const { _tag: procedure, annotations, errorSchema, payloadSchema, successSchema } = rpc as Rpc.AnyWithProps
  const edge = (schema: Schema.Top) => Edge.make(schema as Schema.Codec<unknown, unknown>)
  const [payloads, successes, errors] = [edge(payloadSchema), edge(successSchema), edge(errorSchema)]
  const encode = (payload: unknown) => {
    try {
      return payloads.encode(payloadSchema.make(payload))
    } catch (cause) {
      const problem = `${service}.${procedure} was called with a payload that does not match its Schema`
      throw new Error(`${problem}: ${detailOf(cause)}`)
    }
  }
  return {
    name: procedure,
    isReadOnly: Context.get(annotations, ReadOnly),
    prepare: (payload) => ({ service, procedure, payload: encode(payload) }),
    decode: (exit) => {
      switch (exit._tag) {
        case "Success":
          return understand(service, procedure, successes.decode(exit.value))
        case "Failure":
          return Effect.flatMap(understand(service, procedure, errors.decode(exit.error)), Effect.fail)
        case "Died":
          return Effect.die(new Error(`${service}.${procedure} died at the replicas: ${exit.defect}`))
      }
    },
  }
}

/** An answer that does not match its Schema is a defect: the call took effect, and repeating it would not help. */
const understand = <A>(
  service: string,
  procedure: string,
  decoded: Exit.Exit<A, Schema.SchemaError>,
): Effect.Effect<A> =>
  Exit.isSuccess(decoded) ? Effect.succeed(decoded.value) : Effect.die(
    new Error(
      `${service}.${procedure} was answered, but the answer does not match the Schema here: ` +
        `give clients and replicas the same version of the service`,
      { cause: Cause.squash(decoded.cause) },
    ),
  )
