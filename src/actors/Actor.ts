/**
 * Actors: many small replicated objects, each with a key, a state and tables of its own.
 *
 * One call is one write set: the actor's changes, its messages, its timers and its jobs all happen, or none does.
 *
 * @example
 * ```ts
 * import { Actor } from "@synod/synod"
 * import { Schema } from "effect"
 * import { Rpc, RpcGroup } from "effect/rpc"
 *
 * const Counter = Actor.make("Counter", {
 *   key: Schema.String,
 *   rpcs: RpcGroup.make(Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int })),
 * })
 *
 * const CounterServer = Actor.implement(Counter, {
 *   state: Schema.Int,
 *   initial: 0,
 *   handlers: { Add: ({ by }, counter) => counter.update((count) => count + by) },
 * })
 * ```
 * @module
 */
import type { Schema } from "effect"
import { memoize } from "effect/Function"
import type * as Rpc from "effect/rpc/Rpc"
import type { ActorKeys } from "../model/ActorKey.ts"
import type * as Table from "../model/Table.ts"
import * as Contract from "./contract.ts"
import * as Service from "./implement.ts"
import { share } from "./tables.ts"
import type { Actor, ActorKey, Definition, Implementation, Options, TableSchemas, Usable } from "./types.ts"

export { Migrations } from "./PayloadMigrations.ts"
export type * from "./types.ts"

/** Defines the contract of a type of actor. A web page that imports only this bundles no handler. */
export const make: <const Name extends string, Rpcs extends Rpc.Any, Key extends ActorKey = null>(
  name: Name,
  options: Options<Key, Rpcs>,
) => Actor<Name, Key, Rpcs> = Contract.make

/** Gives a type of actor its state and its handlers. The result is a service with the actor's name. */
export const implement = <
  Name extends string,
  Key,
  Rpcs extends Rpc.Any,
  State extends Schema.Codec<unknown, unknown> = Schema.Struct<Record<never, never>>,
  Tables extends TableSchemas = Record<never, never>,
  Used extends Usable = never,
>(
  actor: Actor<Name, Key, Rpcs>,
  definition: Definition<Name, Key, Rpcs, State, Tables, Used>,
): Implementation<Name, Key, Rpcs, State, Tables> => {
  const erased: object = definition
  // Its Schemas are made from those of the contract and of the definition.
  return Service.implement(actor, erased as Service.Definition) as Implementation<Name, Key, Rpcs, State, Tables>
}

/** A row as migrations see it. If it is not a plain `Schema.Struct`, it is in the field `value`. */
export type StoredRow<Key, Row extends Schema.Constraint> =
  & { readonly actor: Key }
  & (Row extends Schema.Struct<infer _Fields> ? Row["Type"] : { readonly value: Row["Type"] })

/** A table belongs to the Schema that made it, so equal arguments must give the very same one. */
const storedTablesOf = /* @__PURE__ */ memoize((keys: ActorKeys) =>
  memoize((table: Schema.Top) => share(keys, table, "the second argument of Actor.storedTable").table)
)

/**
 * The Schema of an actor's table as a `Migration.state` sees it. It holds the rows of all actors, and each row has its actor's key in
 * the field `actor`. A step needs it to read the rows, for example to give them other keys.
 */
export const storedTable = <
  Name extends string,
  Key,
  Rpcs extends Rpc.Any,
  Row extends Schema.Constraint,
  K extends Table.Key,
  I extends Table.Indexes,
>(
  actor: Actor<Name, Key, Rpcs>,
  table: Table.TableSchema<Row, K, I>,
): Table.TableSchema<Schema.Codec<StoredRow<Key, Row>, unknown>, Table.Key> => {
  const { keys } = Contract.contractOf(actor, "the first argument of Actor.storedTable")
  const shared: object = storedTablesOf(keys)(table)
  // It comes from `Table.schema`, with such rows.
  return shared as Table.TableSchema<Schema.Codec<StoredRow<Key, Row>, unknown>, Table.Key>
}
