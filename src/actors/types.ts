/**
 * The types that the author of an actor sees.
 *
 * @module
 */
import type { DateTime, Duration, Effect, Option, Result, Schema, SchemaAST } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import type { ActorKey } from "../model/ActorKey.ts"
import type * as Table from "../model/Table.ts"
import type { FieldsOf } from "../model/table/Selector.ts"
import type {
  LiveClient,
  Needs,
  ProvidedSchemas,
  QueryError,
  ReplicatedClient,
  ReplicatedService as Service,
  StaleClient,
  TypedClient,
} from "../replicated/mod.ts"
import type { JobFailed } from "./JobFailed.ts"

/** A key as callers pass it. That of a singleton is left out. */
export type KeyArgument<Key> = [Key] extends [null] ? void : Key

/** When a message arrives. Dates count the time when the cluster was down. */
export type When =
  | { readonly after: Duration.Input; readonly at?: never }
  | { readonly at: number | Date | DateTime.DateTime; readonly after?: never }

/** When a timer fires. With `every`, it fires again and again, and only once for all times that it has missed. */
export type Timing = (When & { readonly every?: Duration.Input }) | { readonly every: Duration.Input }

/** One function per procedure, which sends it as a message. Its handler gets what middleware has provided to the sender. */
export type Sender<Rpcs extends Rpc.Any, R = never> = {
  readonly [P in Rpcs as P["_tag"]]: (
    payload: Rpc.PayloadConstructor<P>,
  ) => Effect.Effect<void, never, R | Service.Provided<P>>
}

/** Selects actors by their keys, or by an index on their state. */
export interface ListOptions extends Omit<Table.Range<Table.Key>, "prefix" | "gt" | "gte" | "lt" | "lte"> {
  readonly index?: string | undefined
  /** For a key that is a struct, these take the values of its first fields, as in `["acme"]`. */
  readonly prefix?: Table.Key | undefined
  readonly gt?: Table.Key | undefined
  readonly gte?: Table.Key | undefined
  readonly lt?: Table.Key | undefined
  readonly lte?: Table.Key | undefined
  /** Default: 100. At most 1,000. */
  readonly limit?: number | undefined
}

/** The options of `Actor.make`. */
export interface Options<Key, Rpcs extends Rpc.Any> {
  /** A string, a number, a boolean, or a struct of those. It can never change. Default: the actor is a singleton. */
  readonly key?: Schema.Codec<Key, unknown>
  /**
   * A field of the key, a list of such fields, or a function of the key. Actors with equal partition keys always live together,
   * and may call each other directly. Default: the whole key.
   */
  readonly partitionKey?: NoInfer<FieldsOf<Key>> | ((key: NoInfer<Key>) => string | number)
  /** The procedures. Annotate them with `ReadOnly` and `Internal`. */
  readonly rpcs: RpcGroup.RpcGroup<Rpcs>
}

/** The contract of a type of actor: all that its callers need. */
export interface Actor<Name extends string, Key, Rpcs extends Rpc.Any> {
  readonly _tag: "Actor"
  readonly name: Name
  readonly rpcs: RpcGroup.RpcGroup<Rpcs>
  /** Gives the typed client of the actor with a key. */
  readonly client: Effect.Effect<(key: KeyArgument<Key>) => TypedClient<Rpcs>, never, Needs<Rpcs>>
  /** Gives a client for stale reads. */
  readonly stale: Effect.Effect<(key: KeyArgument<Key>) => StaleClient<Rpcs>, never, Needs<Rpcs>>
  /** The live queries of an actor. */
  readonly live: (key: KeyArgument<Key>) => LiveClient<Rpcs>
  /** The keys of the actors that exist. It needs the node's token. */
  readonly list: (options?: ListOptions) => Effect.Effect<Table.Page<Key>, QueryError, ReplicatedClient>
  /** In a handler, sends a message. It takes effect exactly once, and in order with the sender's others to that actor. */
  readonly send: (key: KeyArgument<Key>, when?: When) => Sender<Rpcs, Service.Uses<Name>>
  /** In a handler, calls an actor with the same partition key. Both take effect together. It skips middleware. */
  readonly local: (key: KeyArgument<Key>) => Service.Local<Rpcs, Name>
}

/** What a handler may name in `uses`: the contract of an actor, or a job. */
export interface Usable {
  readonly _tag: "Actor" | "Job"
  readonly name: string
}

/** A range of rows, and the most to return. */
export type Limited<K, I> = Table.Query<K, I> & { readonly limit?: number | undefined }

/** A table of one actor. Its functions are those of `Table`. */
export interface OwnTable<Row, K extends Table.Key, I extends Table.Indexes = Table.NoIndexes> {
  readonly get: (key: K) => Effect.Effect<Option.Option<Row>>
  readonly has: (key: K) => Effect.Effect<boolean>
  readonly getBy: <Name extends keyof I & string>(index: Name, key: I[Name]) => Effect.Effect<Option.Option<Row>>
  readonly first: (query?: Table.Query<K, I>) => Effect.Effect<Option.Option<Row>>
  readonly count: (query?: Table.Query<K, I>) => Effect.Effect<number>
  readonly range: (query?: Limited<K, I>) => Effect.Effect<ReadonlyArray<Row>>
  readonly page: (query: Table.Query<K, I> & Table.Paging) => Effect.Effect<Table.Page<Row>>
  readonly set: (row: Row) => Effect.Effect<void>
  readonly insert: (row: Row) => Effect.Effect<void, Table.DuplicateKey>
  readonly modify: (key: K, f: (row: Row) => Row) => Effect.Effect<void>
  readonly remove: (key: K) => Effect.Effect<void>
}

/** The Schemas of tables, by their names. */
export type TableSchemas = { readonly [name: string]: Schema.Schema<Table.Table<unknown>> }

/** The tables of one actor. */
export type OwnTables<Tables extends TableSchemas> = {
  readonly [Name in keyof Tables]: Tables[Name]["Type"] extends Table.Table<infer Row, infer K, infer I>
    ? OwnTable<Row, K, I>
    : never
}

/** The actor whose handler is running, apart from its tables. */
export interface Own<Key, State, Rpcs extends Rpc.Any> {
  readonly key: Key
  /** The date, in milliseconds since 1970. See `Call.dateMs` of a service. */
  readonly date: Effect.Effect<number>
  /** Whether a handler has written its state, a row or a timer since it was last deleted. */
  readonly exists: Effect.Effect<boolean>
  /** Its state; `initial` while it does not exist. */
  readonly state: Effect.Effect<State>
  readonly set: (state: State) => Effect.Effect<void>
  /** Changes its state, and returns the new one. */
  readonly update: (f: (state: State) => State) => Effect.Effect<State>
  /** Sets a timer, in place of any with the same name. */
  readonly timer: (name: string, timing: Timing) => Sender<Rpcs>
  /** Cancels a timer, if it is set. */
  readonly cancel: (name: string) => Effect.Effect<void>
  /** Deletes its state, its rows and its timers. What it has sent or enqueued still takes effect. */
  readonly delete: Effect.Effect<void>
}

/** What a handler gets, for the functions that it calls: `Actor.Self<typeof Room, typeof State.Type, typeof tables>`. */
export type Self<Contract, State = unknown, Tables extends TableSchemas = Record<never, never>> = Contract extends
  Actor<infer _Name, infer Key, infer Rpcs> ? Own<Key, State, Rpcs> & OwnTables<Tables>
  : never

/** One handler per procedure. If it fails or dies, nothing has changed. */
export type Handlers<Rpcs extends Rpc.Any, Me, R> = {
  readonly [Tag in Rpcs["_tag"]]: NoInfer<Handler<Extract<Rpcs, { readonly _tag: Tag }>, Me, R>>
}

/** Handles a procedure. */
export type Handler<P extends Rpc.Any, Me, R> = (
  payload: Rpc.Payload<P>,
  self: Me,
) => Service.Body<Rpc.Success<P>, Rpc.Error<P>, Service.Provided<P> | R>

/** How a job has ended: with its result, with an error that it declares, or without an answer. */
export interface JobResult<Payload, Success, Error = never> {
  readonly payload: Payload
  readonly result: Result.Result<Success, Error | JobFailed>
}

/** Carries the types of a job. */
export interface JobTypes<out Name extends string, out Payload, out Success, out Error = never> {
  readonly _tag: "Job"
  readonly name: Name
  readonly payload: Schema.Codec<Payload, unknown>
  readonly result: Schema.Codec<Result.Result<Success, Error | JobFailed>, unknown>
}

/** The handlers of results, by the names of their jobs. */
export type OnResult<Used extends Usable, Me, R> = {
  readonly [Name in Extract<Used, { readonly _tag: "Job" }>["name"]]?: NoInfer<
    (
      ended: Used extends JobTypes<Name, infer Payload, infer Success, infer Error> ? JobResult<Payload, Success, Error>
        : never,
      self: Me,
    ) => Service.Body<void, never, R>
  >
}

/** For each index, a function from an actor to its key there. With `null` or `undefined`, the index leaves it out. */
export type StateIndexes<Key, State> = {
  readonly [name: string]: (state: State, key: Key) => Table.Key | null | undefined
}

/**
 * What the handlers of an actor may use. No actor has the last name: it puts the cure into the compiler's error.
 *
 * @internal
 */
export type Reachable<Name extends string> = Service.Uses<Name | "or a name that you add to the option uses">

/** The options of `Actor.implement`. Those without a comment are as in `ReplicatedService.make`. */
export interface Definition<
  Name extends string,
  Key,
  Rpcs extends Rpc.Any,
  State extends Schema.Codec<unknown, unknown>,
  Tables extends TableSchemas,
  Used extends Usable,
> {
  /** The state of one actor. Default: an empty struct. */
  readonly state?: State
  /** The state of an actor that does not exist. Required with `state`. */
  readonly initial?: NoInfer<State["Type"]>
  /** The tables of one actor. They may hold millions of rows. Default: none. */
  readonly tables?: Tables
  /** Indexes over the actors of this type, for `list`: each a field of the state, a list of fields, or a function. Default: none. */
  readonly indexes?: NoInfer<
    { readonly [name: string]: FieldsOf<State["Type"], null | undefined> | StateIndexes<Key, State["Type"]>[string] }
  >
  /** The other actors that handlers send to or call, and the jobs that they enqueue. Default: none. */
  readonly uses?: ReadonlyArray<Used>
  readonly handlers: Handlers<
    Rpcs,
    Own<Key, State["Type"], Rpcs> & OwnTables<Tables>,
    Reachable<Name | Used["name"]>
  >
  /** Without a handler here, the result of a job is dropped, and its last error is kept for an operator. */
  readonly onResult?: NoInfer<
    OnResult<
      Used,
      Own<Key, State["Type"], Rpcs> & OwnTables<Tables>,
      Reachable<Name | Used["name"]> | RpcMiddleware.Provides<Rpc.Middleware<Rpcs>>
    >
  >
  /** The states are the rows of "state.actors", and each table is "state.NAME". */
  readonly migrations?: Service.Definition<Rpcs, unknown, never>["migrations"]
  readonly provided?: NoInfer<ProvidedSchemas<Rpcs>>
  readonly whenFull?: NoInfer<Service.WhenFull<Rpcs>>
  readonly open?: boolean
  /**
   * Whether the caller may use this actor. It runs before the handler of each call, read and live query of a client, and can
   * only read. If it returns false, the request fails with `Forbidden`, which must be an error of the middleware. Messages,
   * timers, direct calls and `NeedsToken` procedures skip it. Default: every caller may reach every key.
   */
  readonly mayReach?: NoInfer<
    (self: Own<Key, State["Type"], Rpcs> & OwnTables<Tables>, procedure: Rpcs["_tag"]) =>
      | boolean
      | Service.Body<
        boolean,
        RpcMiddleware.Error<Rpc.Middleware<Rpcs>>,
        Reachable<Name | Used["name"]> | RpcMiddleware.Provides<Rpc.Middleware<Rpcs>>
      >
  >
  readonly version?: string
}

/** A state or a row as its service stores it: a struct gains the field `actor`, and anything else is in `value`. */
export type Stored<Key, S extends Schema.Constraint> =
  & { readonly actor: Key }
  & (S extends { readonly ast: SchemaAST.Objects; readonly fields: object } ? S["Type"] : { readonly value: S["Type"] })

/** The state of the service behind a type of actor, as its invariants see it. */
export type ServiceState<Key, State extends Schema.Constraint, Tables extends TableSchemas> =
  & { readonly actors: Table.Table<Stored<Key, State>> }
  & {
    readonly [Name in keyof Tables]: Tables[Name] extends { readonly from: { readonly value: infer Row } }
      ? Row extends Schema.Constraint ? Table.Table<Stored<Key, Row>> : never
      : never
  }

/** A procedure of that service. Its payload has the actor's key beside the payload of the handler. */
export type Addressed<Key, R> = R extends
  Rpc.Rpc<infer Tag, infer Payload, infer Success, infer Error, infer Middleware, infer Requires> ? Rpc.Rpc<
    Tag,
    Schema.Struct<{ readonly key: Schema.Codec<Key, unknown>; readonly payload: Payload }>,
    Success,
    Error,
    Middleware,
    Requires
  >
  : never

/** The service behind a type of actor. Give it to `main`, or to a `TestCluster`. */
export type Implementation<
  Name extends string,
  Key,
  Rpcs extends Rpc.Any,
  State extends Schema.Constraint,
  Tables extends TableSchemas,
> = Service.ReplicatedService<Addressed<Key, Rpcs>, ServiceState<Key, State, Tables>, never, Name>

export type { ActorKey }
