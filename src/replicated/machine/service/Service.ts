/**
 * The definition of a service: its procedures, its state, and a handler for each procedure.
 *
 * @module
 */
import type { Context, Effect, Schema } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Key, Table } from "../../../model/Table.ts"
import type { Topics } from "../../wire/watches.ts"
import type * as Middleware from "./Middleware.ts"
import type { Migration } from "../deploy/Migration.ts"
import type { Schemas as ProvidedSchemas } from "../callers/Provided.ts"

/** Information for a handler besides the state and the payload. */
export interface Call {
  /**
   * The index of the changes that this call makes. It is one higher than that of the last call that changed the
   * service, except after a restore. It only ever rises, so it can serve as a revision or as a fencing token.
   *
   * Reading it in a transaction locks the whole service, unless that has a `stamp`.
   */
  readonly index: number
  /**
   * Present if the cluster was restored from a backup: the index to which all services skipped at the latest restore. A
   * counter of your own can skip to it too, so that it repeats no number that was given out after the backup.
   */
  readonly restoreIndex?: number | undefined
  /**
   * The size that the operator allows the service's data, in UTF-16 units. A service that has a size enforces it. It
   * comes from the log, so it is the same on every replica. Entries under rules 1 or older have none.
   */
  readonly quota?: number | undefined
  /**
   * The date, in milliseconds since 1970: the leader's wall clock, from the log. Unlike `Clock`, it counts the time when
   * all nodes were down, and it can jump either way. A read gets the wall clock of the node that answers it. Entries
   * under rules 1 or older have none; use `Clock` there, as the option `dueDate` of a table does.
   */
  readonly dateMs?: number | undefined
  /**
   * Present only in a transaction, where the call takes effect at the commit. It counts the transaction's earlier calls of
   * this service that have emitted changes.
   */
  readonly pendingCalls?: number | undefined
  /**
   * Whether a node has no room for more data. No `whenFull` guards due work, so it can use this to put off what would add
   * some. Never set under PBFT or Mencius.
   */
  readonly isFull?: boolean | undefined
  /**
   * Finds the stored tables with rows that this version's Schema lacks, as in "state.notes". Another version may see them
   * again, so a handler that must delete all of something should give up if there are any.
   */
  readonly hiddenTables?: (() => ReadonlyArray<string>) | undefined
  /**
   * Refuses the call because it would add to a backlog that is full. Nothing changes, whatever the handler does next, and the
   * caller gets `Unavailable` with the code "NoRoom". Due work is skipped instead.
   *
   * It is present only if the log holds results. Under PBFT and Mencius every replica runs old entries again.
   */
  readonly refuse?: ((why: string) => never) | undefined
  /**
   * Whether a transaction has locked the row with a key. `table` is a place such as "state.tasks". A handler that may take any
   * row can search with `Table.unlocked`, and pass over those, as with SQL's SKIP LOCKED.
   */
  readonly isLocked?: ((table: string, key: Key) => boolean) | undefined
  /** Whether any row of the service may be locked. */
  readonly hasLocks?: (() => boolean) | undefined
  /** Finds the Schemas that a handler needs to store its caller for a later call. */
  readonly providedSchemas?: (() => ProvidedByKey) | undefined
  /** The longest that a handler has lately held up the cluster, which a lease should outlast. Only a leader knows it. */
  readonly longestRunMs?: number | undefined
  /**
   * Whether a deploy is bringing a migration of a service. That service is then unavailable while the last old node restarts,
   * which a lease should outlast too. Only a leader knows it.
   */
  readonly expectsMigration?: ((service: string) => boolean) | undefined
  /**
   * Set if the handler of an actor runs again because it has tried to change a frozen value. It then copies what it reads. The handler of
   * any other service gets a copy of the whole state instead.
   */
  readonly mustThaw?: boolean | undefined
  /** Present if the cluster is one of several partitions. */
  readonly partition?: OwnPartition | undefined
  /** Why this version cannot tell which partition has the actors of a service; `undefined` if it can. */
  readonly whyUnplaced?: ((service: string) => string | undefined) | undefined
  /** Throws while the partitions have yet to agree on the partition key of a service. The call then runs again later. */
  readonly waitUntilPlaced?: ((service: string) => void) | undefined
}

/** The Schemas in the option `provided` of a service, and of all services that it can reach or that can reach it. Its own go first. */
export type ProvidedByKey = ReadonlyMap<string, Schema.Codec<unknown, unknown>>

/** A partition, which owns the buckets from `from` on, and below `to`. */
export interface OwnPartition {
  readonly number: number
  readonly from: number
  readonly to: number
  readonly mode: "serving" | "spare" | "restored" | "replaced"
  /** Whether it still has rows of the buckets that it has given away. */
  readonly isSweeping: boolean
}

/** The result of a procedure: the new state, the answer for the caller, and the changes for watches. */
export type Outcome<State, Result, Change> =
  | readonly [state: State, result: Result]
  | readonly [state: State, result: Result, changes: ReadonlyArray<Change>]

/** The program of a handler. The values of Effect's `Clock` and `Random` come with the call. */
export type Program<A, E = never, R = never> = Generator<Effect.Effect<unknown, E, R>, A, unknown>

/** The result of calling a handler. A handler is a generator function, an `Effect.fn`, or any function that returns an Effect. */
export type Body<A, E = never, R = never> = Program<A, E, R> | Effect.Effect<A, E, R>

/** Required by a call of the service with this name. A service meets the requirement by listing it in `uses`. */
export interface Uses<out Name extends string> {
  readonly "~uses": Name
}

/** The requirements that a service meets by listing these names. */
export type Using<Name extends string> = Name extends string ? Uses<Name> : never

/** The Effect services that the middleware of a procedure provides. */
export type Provided<R extends Rpc.Any> = Rpc.ExtractProvides<R, R["_tag"]>

/**
 * Handles a procedure. The leader runs the handler, and the log holds what it changed. Under PBFT or Mencius every replica runs it, and
 * it must do the same everywhere. A handler that suspends is a defect. If a handler fails or dies, the state does not change.
 */
export type Handler<State, R extends Rpc.Any, Change, Used extends string = never> = (
  state: State,
  payload: Rpc.Payload<R>,
  call: Call,
) => Body<Outcome<State, Rpc.Success<R>, Change>, Rpc.Error<R>, Provided<R> | Using<Used>>

/** One handler per procedure. */
export type Handlers<Rpcs extends Rpc.Any, State, Change, Used extends string = never> = {
  readonly [
    // With an `as` clause, or `NoInfer` around it all, TypeScript would not infer the parameters of an `Effect.fn`.
    Tag in Rpcs["_tag"]
  ]: NoInfer<Handler<State, Extract<Rpcs, { readonly _tag: Tag }>, Change, Used>>
}

/** The handlers of a service, each as a generator function, in whichever form they were written. */
export type Programs<Rpcs extends Rpc.Any, State, Change, Used extends string = never> = {
  readonly [R in Rpcs as R["_tag"]]: (
    state: State,
    payload: Rpc.Payload<R>,
    call: Call,
  ) => Program<Outcome<State, Rpc.Success<R>, Change>, Rpc.Error<R>, Provided<R> | Using<Used>>
}

/** The data that a node keeps in memory, and the most that it has room for. */
export interface Fullness {
  readonly node: NodeId
  /** The size of the latest snapshot and of the commands applied since, as texts in memory. */
  readonly keptBytes: number
  readonly mostBytes: number
  /** Set if it is the node's disk that is full. Both sizes are then those of its files. */
  readonly isDisk?: boolean
}

/** Returned by `whenFull`, it refuses a call with `Unavailable`, as if the procedure were not listed there. */
export const unavailable: unique symbol = Symbol.for("@synod/synod/unavailable")

/** The error that refuses a call while a node is full, by procedure; `undefined` lets in a call that needs no room. */
export type WhenFull<Rpcs extends Rpc.Any> = {
  readonly [R in Rpcs as R["_tag"]]?: (
    payload: Rpc.Payload<R>,
    full: Fullness,
  ) => Rpc.Error<R> | typeof unavailable | undefined
}

/** The result of work that was due: the new state, and the changes for watches. */
export type DueOutcome<State, Change> =
  | readonly [state: State]
  | readonly [state: State, changes: ReadonlyArray<Change>]

/** Handles a row that is due. It must remove the row, or change when it is due. */
export type DueHandler<State, Row, Change, Used extends string = never> = (
  state: State,
  row: Row,
  call: Call,
) => Body<DueOutcome<State, Change>, never, Using<Used>>

/** The time that the run of a row gets, whatever its node knows: all of its time limit, enough for a quick run, or none. */
export type Allowance = "full" | "short" | "none"

/** The procedure that the handler of a row will call. */
export interface DueCall {
  readonly service: string
  readonly procedure: string
  /** Default: its time limit, unless the same procedure has recently exceeded that. */
  readonly allowance?: Allowance | undefined
  /** Whether its last try was stopped. */
  readonly isRetry?: boolean
  /** Names whoever has caused it. If that has caused the rows of many owners, other rows pass those. Default: nobody. */
  readonly origin?: string | undefined
}

/** Why the leader has given up the run of a row. */
export interface Stop {
  readonly message: string
  /** Whether it has had the whole time limit. If not, it was stopped early because of an earlier overrun. */
  readonly hadFullLimit: boolean
  /** Whether even a short try may end the node's process. */
  readonly endsProcess?: boolean
}

/** The options of `inTurns`. */
export interface TurnOptions<State, Row, Change, Used extends string = never> {
  /**
   * Names the owner of the row with this key, such as a user. For a row that one owner has sent to another, it names the
   * receiver and then the sender. Rows with one owner and no sender keep their order.
   */
  readonly ownersOf: (key: Key) => readonly [owner: string, sender?: string]
  /** Gives a row the time limit of a procedure, and lets the rows of different procedures take turns. Default: none. */
  readonly callOf?: (row: Row) => DueCall | undefined
  /**
   * Runs in place of the handler if that was stopped, or if its result could not be stored. It should note the fault in the row,
   * and must remove the row or change when it is due. Default: the row is skipped, as after a defect.
   */
  readonly onStop?: (
    state: State,
    row: Row,
    stop: Stop,
    call: Call,
  ) => Body<DueOutcome<State, Change>, never, Using<Used>>
}

/**
 * The handlers of due rows, in the shape of the state: a handler if the state is a table, or an object with handlers
 * under the names of the state's tables.
 */
export type OnDue<State, Change, Used extends string = never, Part = State> = Part extends
  Table<infer Row, Key, { readonly due: number }> ? DueHandler<State, Row, Change, Used>
  : Part extends Table<infer Row, Key, { readonly dueDate: number }> ? DueHandler<State, Row, Change, Used>
  : Part extends Iterable<unknown> ? never
  : Part extends object ? { readonly [Name in keyof Part]?: OnDue<State, Change, Used, Part[Name]> }
  : never

/** Runs a service at set times without a call. For times that belong to rows, use `onDue` instead. */
export interface Deadlines<State, Change, Used extends string = never> {
  /**
   * The time when something is next due, in milliseconds since 1970 by the service's clock; `undefined` if nothing is
   * due.
   */
  readonly next: (state: State) => number | undefined
  /** Runs when that time has passed, before any call. So no handler sees overdue work. */
  readonly onDue: (state: State, call: Call) => Body<DueOutcome<State, Change>, never, Using<Used>>
  /**
   * Whether the service's `onDue` has taken over this work with rules 2. The deadlines then run only in entries under
   * older rules, in place of `onDue`, so those entries keep their outcome. Default: false.
   */
  readonly isReplaced?: boolean
}

/** Functions that stamp rows, in the shape of the state, as in `OnDue`. */
export type RowStamps<Part> = Part extends Table<infer Row> ? (row: Row, index: number) => Row
  : Part extends Iterable<unknown> ? never
  : Part extends object ? { readonly [Name in keyof Part]?: RowStamps<Part[Name]> }
  : never

/** Writes the index of a transaction into its rows and its changes, when it commits. A row must keep its keys. */
export interface Stamp<State, Change, Rpcs extends Rpc.Any = never> {
  readonly rows: RowStamps<State>
  readonly change: (change: Change, index: number) => Change
  /**
   * Whether a payload holds a provisional index, as the service reports them within a transaction. Outside any, such a
   * call is `Rejected`. Default: none does.
   */
  readonly isProvisional?: { readonly [R in Rpcs as R["_tag"]]?: (payload: Rpc.Payload<R>) => boolean }
}

/** The present, in milliseconds since 1970: by the service's time, and by the node's date. */
export interface Now {
  readonly nowMs: number
  readonly dateMs: number
}

/** One value of a gauge, and the labels that tell it from the others. */
export type Series = readonly [labels: { readonly [name: string]: string }, value: number]

/** A metric that each node computes from its state, whenever somebody reads `/metrics`. */
export interface Gauge<State> {
  readonly description: string
  /** Returns one value, or up to 2,000 series. The node waits for it, so do not go through all rows. */
  readonly read: (state: State, now: Now) => number | Iterable<Series>
}

/** Gauges by the names of their metrics. */
export type Gauges<State> = { readonly [name: string]: Gauge<State> }

/** Guards the watches of a service by its state. The topics are `undefined` for a watch of all changes. */
export type MayWatch<Rpcs extends Rpc.Any, State, Used extends string = never> = (
  state: State,
  topics: Topics | undefined,
  call: Call,
) => Body<boolean, never, RpcMiddleware.Provides<Rpc.Middleware<Rpcs>> | Using<Used>>

/** One run of a singleton: its fencing token, and its node. */
export interface SingletonRun {
  readonly token: number
  readonly node: NodeId
}

/** What the handlers of other services need to know of a service. */
export interface AnyContract {
  readonly name: string
  readonly rpcs: { readonly requests: ReadonlyMap<string, Rpc.Any>; readonly annotations?: Context.Context<never> }
}

/** The definition of a service. */
export interface Definition<Rpcs extends Rpc.Any, State, Change, Used extends string = never> {
  /** The procedures. Annotate the read-only ones with `ReadOnly`. */
  readonly rpcs: RpcGroup.RpcGroup<Rpcs>
  /** A name for this version of the service, such as "1.4". `synod status` shows it beside a digest of the Schemas. */
  readonly version?: string | undefined
  /**
   * The state. Snapshots store it in the JSON of its Schema. So a call dies if the Schema would refuse its new state,
   * or not store it completely. The state is frozen, and its records have no prototype.
   *
   * Handlers must not distinguish values that have the same JSON, such as a bigint and its digits in a place that may
   * hold either: a replica that starts from a snapshot may hold the other one. For this reason a Schema that accepts
   * both `null` and `undefined` in one place is refused.
   */
  readonly state: Schema.Codec<State, unknown>
  /** It enters the log at the service's first use. A later change to it has no effect on that cluster. */
  readonly initial: NoInfer<State>
  /** The steps that bring data of earlier versions into the present form, the oldest first. Default: none. */
  readonly migrations?: ReadonlyArray<Migration>
  /** The changes that watches receive. Default: none. */
  readonly changes?: Schema.Codec<Change, unknown>
  /**
   * Names the topics of a change, such as the key that was written. A watch can then ask for some topics, and nodes send it no
   * other changes. Without this, nodes send every change to every watch.
   */
  readonly topics?: (change: NoInfer<Change>) => ReadonlyArray<string>
  /**
   * The services that the handlers call, as in `yield* Inventory.local.Sell(goods)`. A handler and its calls take effect
   * together or not at all. A node that lacks one of these services does not start. Default: none.
   */
  readonly uses?: ReadonlyArray<Any & { readonly name: Used }>
  /** As `uses`, for services of which this module has only the contract. Default: none. */
  readonly contracts?: ReadonlyArray<AnyContract & { readonly name: Used }>
  /**
   * Whether the service may be called while one of its handlers waits in `ReplicatedService.reenter`. Only such services
   * may use each other in a cycle. Default: false.
   */
  readonly reentrant?: boolean
  /**
   * Whether the state has only flags outside its tables: fields that handlers set to one value, and never set back. Setting a flag
   * then takes no lock, so a transaction may see it change. Default: false, and such a change locks the whole service.
   */
  readonly onlyFlags?: boolean
  readonly handlers: Handlers<Rpcs, State, Change, Used>
  /**
   * Handles the rows of tables when they are due, the earliest first, and before the next calls. After 256 rows or a
   * second, the service's calls go on in between, and see the rows that still wait. See also `inTurns`.
   */
  readonly onDue?: NoInfer<OnDue<State, Change, Used>>
  readonly deadlines?: NoInfer<Deadlines<State, Change, Used>>
  /**
   * Decides about calls while a node has no memory for more data. Let in the calls that delete, or nobody can make room. Calls
   * of procedures that are missing here fail with `Unavailable`.
   */
  readonly whenFull?: NoInfer<WhenFull<Rpcs>>
  /**
   * For a service that stores `call.index` in its rows, and whose transactions should not lock it whole. In a transaction,
   * `call.index` is then only the least that the index can be. Default: none.
   */
  readonly stamp?: NoInfer<Stamp<State, Change, Rpcs>>
  /** Metrics of the state. Default: none. */
  readonly gauges?: NoInfer<Gauges<State>>
  /**
   * Says what else this version would get wrong in the data. Each sentence fails `synod preflight`, unless it begins with "note: ".
   * It has the time limit of a whole state, which an empty sentence begins again. Default: nothing.
   */
  readonly preflight?: NoInfer<(state: State, provided?: ProvidedByKey) => Iterable<string>>
  /** Says why an operator may not change a row now. `table` is a place such as "state.users". Default: any row may change. */
  readonly guardRow?: NoInfer<(state: State, table: string, key: Key) => string | undefined>
  /**
   * The Schema of each service that middleware provides, by its key, as in `{ Caller: Schema.String }`. Its value goes
   * through the log to the handler. With `null` it stays at the node, for other middleware. Default: none.
   */
  readonly provided?: NoInfer<ProvidedSchemas<Rpcs>>
  /** The middleware that guards watches, the innermost first. Default: that of all procedures together. */
  readonly watchMiddleware?: NoInfer<ReadonlyArray<Middleware.Of<Rpcs> & RpcMiddleware.AnyService>>
  /**
   * Says whether the caller may watch these topics, like a read-only handler. A node asks it before a watch begins, and before it sends
   * changes, each time inside the middleware of watches. Default: every watch that passes that middleware may go on.
   */
  readonly mayWatch?: NoInfer<MayWatch<Rpcs, State, Used>>
  /**
   * Whether callers without the node's token may use the service. Each procedure must then have middleware. Default:
   * false.
   */
  readonly open?: boolean
}

/** Any replicated service. */
export interface Any extends AnyContract {
  readonly version?: string | undefined
  readonly state: Schema.Codec<unknown, unknown>
  readonly initial: unknown
  readonly migrations?: ReadonlyArray<Migration>
  readonly changes: Schema.Codec<unknown, unknown>
  readonly uses?: ReadonlyArray<Any>
  readonly contracts?: ReadonlyArray<AnyContract>
  readonly reentrant?: boolean
  readonly onlyFlags?: boolean
  // Typed loosely, because replicas pass these functions only states, payloads and changes of their own service.
  readonly handlers: object
  readonly topics: object | undefined
  readonly onDue?: unknown
  readonly deadlines: object | undefined
  readonly whenFull: object
  readonly stamp?: object
  readonly gauges?: object
  readonly preflight?: object
  readonly guardRow?: object
  readonly provided?: object
  readonly watchMiddleware?: ReadonlyArray<RpcMiddleware.AnyService>
  readonly mayWatch?: object
  readonly open?: boolean
  readonly singletons?: object
  /** The Layer that `provide` was given. */
  readonly middleware?: object
}
