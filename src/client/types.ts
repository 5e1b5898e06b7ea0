/**
 * What a page sees of its client. The types come from the contracts, and are those of the JSON of each Schema.
 *
 * @module
 */
import type { DateTime, Option, Pipeable, Redacted, Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import type { Outcome, SynodError } from "./errors.ts"

/** A value that changes. Its functions suit React's `useSyncExternalStore`, and need no `this`. */
export interface Store<out A> {
  /** Returns one object until the value changes. */
  readonly get: () => A
  /** Calls the listener after each change, until the returned function is called. */
  readonly subscribe: (listener: () => void) => () => void
}

/** The state of a live query. */
export type Snapshot<A, E = unknown> =
  | { readonly status: "loading"; readonly data?: undefined; readonly error?: undefined }
  | { readonly status: "success"; readonly data: A; readonly error?: undefined }
  | { readonly status: "failure"; readonly data?: undefined; readonly error: SynodError<E> }

/** A live query. It runs while it has a listener, and for two more seconds. All of one client change together. */
export interface Live<out A, out E = unknown> extends Store<Snapshot<A, E>> {
  /** Names the query. Equal queries have equal keys, in any client. */
  readonly key: string
  /** Resolves with the first snapshot that is not "loading". It runs the query until then, and never rejects. */
  readonly ready: () => Promise<Snapshot<A, E>>
  /** Asks again after a failure. */
  readonly retry: () => void
}

/** The loaded rows of a long list. */
export interface Rows<out Row> {
  readonly rows: ReadonlyArray<Row>
  readonly hasMore: boolean
  readonly isLoadingMore: boolean
}

/** A long list, which has neither gaps nor repeats while rows come and go. */
export interface LivePages<out Row, out E = unknown> extends Live<Rows<Row>, E> {
  /** Asks for the next rows. It does nothing if there are none, or while some are on their way. */
  readonly loadMore: () => void
}

/** A procedure of one actor or service. Equal names and keys give the same function. */
export interface Procedure<in Payload, out A, out E = unknown> {
  /** Resolves once the live queries show the call. Rejects with a `SynodError`. */
  (payload: Payload): Promise<A>
  /** Makes the call, and gives its outcome with typed errors. It never rejects. */
  readonly try: (payload: Payload) => Promise<Outcome<A, E>>
  /** Follows a read-only procedure. Equal payloads give the same object. */
  readonly live: (payload: Payload) => Live<A, E>
  /** Follows a procedure that takes `Table.Paging`, and answers with a `Table.Page`. `limit` rows are loaded at a time. */
  readonly pages: (payload: FirstPage<Payload>) => LivePages<RowOf<A>, E>
}

/**
 * The payload of a paged procedure, without its cursors.
 *
 * @internal
 */
export type FirstPage<Payload> = Payload extends { readonly limit: number } ? Omit<Payload, "after" | "until"> : never

/**
 * The rows of a `Table.Page`.
 *
 * @internal
 */
export type RowOf<Page> = Page extends { readonly rows: ReadonlyArray<infer Row> } ? Row : never

/** The errors of a procedure, as in `ErrorOf<typeof room.Post>`. */
export type ErrorOf<P> = P extends { readonly live: (payload: never) => Live<unknown, infer E> } ? SynodError<E> : never

/** The state of a client's connection. */
export interface Connection {
  /** It is "idle" while nothing needs a node or a hidden tab rests, and "reconnecting" while live answers may be out of date. */
  readonly status: "idle" | "connecting" | "connected" | "reconnecting" | "closed"
  /** Why no node answers, or why requests wait for a token. */
  readonly error: SynodError<never> | undefined
  /** Whether the nodes run a version that this code does not fit. Load the page again. */
  readonly isOutdated: boolean
}

/** What every client has, besides its actors and services. */
export interface Controls {
  readonly connection: Store<Connection>
  /** A number that rises with each change of the user. */
  readonly user: Store<number>
  /** Call it after signing in or out. If the next token is another user's, all answers and calls of the last one are dropped. */
  readonly refreshToken: () => void
  /** Ends all calls and live queries, and closes the sockets. */
  readonly close: () => Promise<void>
}

/** A value as JSON carries it. */
export type JsonOf<A> = unknown extends A ? A
  : A extends string | number | boolean | null ? A
  : A extends bigint | Date | URL | Uint8Array | DateTime.DateTime ? string
  : A extends undefined | void ? null
  : A extends Option.Some<infer Value> ? { readonly _tag: "Some"; readonly value: JsonOf<Value> }
  : A extends Option.None<unknown> ? { readonly _tag: "None" }
  : A extends ReadonlyMap<infer Key, infer Value> ? ReadonlyArray<readonly [JsonOf<Key>, JsonOf<Value>]>
  : A extends ReadonlySet<infer Value> ? ReadonlyArray<JsonOf<Value>>
  : A extends Redacted.Redacted<infer Value> ? JsonOf<Value>
  // Effect's other data types choose their own JSON.
  : A extends Pipeable.Pipeable ? Schema.Json
  : A extends ReadonlyArray<infer Item> ? Item[] extends A ? ReadonlyArray<JsonOf<Item>> : JsonOfParts<A>
  : JsonOfParts<A>

type JsonOfParts<A> = {
  readonly [Name in keyof A]: JsonOf<Required<A>[Name]> | (undefined extends A[Name] ? HiddenNull : never)
}

/** Without `exactOptionalPropertyTypes`, the type of an optional field does not say whether it may be `undefined`. */
type HiddenNull = { readonly field: undefined } extends { readonly field?: true } ? null : never

type Encoded<S> = S extends Schema.Constraint ? JsonOf<S["Encoded"]> : never

type PayloadOf<R> = R extends { readonly payloadSchema: infer S } ? Optional<Encoded<S>> : never

type Optional<A> = [A] extends [null] ? void : A

type Procedures<Rpcs extends Rpc.Any> = {
  readonly [R in Rpcs as R["_tag"]]: Procedure<PayloadOf<R>, Encoded<Rpc.SuccessSchema<R>>, Encoded<Rpc.ErrorSchema<R>>>
}

type RpcsOf<Value> = Value extends { readonly rpcs: infer Group } ? RpcGroup.Rpcs<Group> : never

interface Contract {
  readonly name: string
  readonly rpcs: object
  readonly live: object
}

/** A built-in service has no name in its type, so the name of its export stands in. */
type NameOf<Value, Export> = Value extends Contract ? string extends Value["name"] ? Export : Value["name"] : never

/**
 * The contracts of an application, by their names.
 *
 * @internal
 */
type Contracts<App> = { [Export in keyof App as NameOf<App[Export], Export>]: App[Export] }

/**
 * A module may export an actor beside its implementation, which is a service of the same name.
 *
 * @internal
 */
type Member<Named, Actor = Extract<Named, { readonly _tag: "Actor" }>> = [Actor] extends [never]
  ? Procedures<RpcsOf<Named>>
  : Actor extends { readonly live: (key: infer Key) => unknown } ? (key: Key) => Procedures<RpcsOf<Actor>>
  : never

/** The client of an application. `App` has its contracts, as does `typeof import("./contracts.ts")`. */
export type Client<App> = Controls & { readonly [Name in keyof Contracts<App>]: Member<Contracts<App>[Name]> }
