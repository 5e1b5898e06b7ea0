/**
 * The contract of a type of actor. It wraps that of a service, whose payloads are `{ key, payload }`.
 *
 * @module
 */
import { Context, Effect, Predicate, PrimaryKey, Record, type Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { checkOptions } from "../internal/options.ts"
import { type ActorKey, ActorKeys, OfActor } from "../model/ActorKey.ts"
import { partAt } from "../model/storable/Storable.ts"
import { propsOf } from "../replicated/machine/service/annotations.ts"
import { BucketOf } from "../replicated/machine/service/Placement.ts"
import * as ReplicatedService from "../replicated/ReplicatedService.ts"
import { type Address, type Message, withTurn } from "./Current.ts"
import { listing } from "./list.ts"
import { PartitionKey } from "./PartitionKey.ts"
import * as PayloadMigrations from "./PayloadMigrations.ts"
import type { Actor, Options, Usable } from "./types.ts"

/** The names of Synod's own procedures (`admin.ts`) begin with it, and no name of an actor's own may. */
export const reserved = "_"

/** A procedure without its types. */
export type AnyRpc = Rpc.Rpc<string, Schema.Top, Schema.Top, Schema.Top>

/** A contract without its types. */
export interface Contract {
  readonly name: string
  readonly keys: ActorKeys
  /** The procedures of its service. */
  readonly rpcs: RpcGroup.RpcGroup<AnyRpc>
  /** One function per procedure, which passes its message to `use`. */
  readonly messages: <A>(key: ActorKey, use: (message: Message) => A) => Record<string, (payload: unknown) => A>
  readonly addressOf: (key: ActorKey) => Address
  readonly bucketOf: (key: ActorKey) => number
  readonly partitionKey: PartitionKey
}

const contracts = new WeakMap<object, Contract>()

/** Throws if it does not come from `make`. */
export const contractOf = (actor: Usable, what: string): Contract => {
  const found = contracts.get(actor)
  if (found === undefined) throw new TypeError(`${what} is not the contract of an actor; pass a result of Actor.make`)
  return found
}

const hasPrimaryKey = (payload: Schema.Top): boolean => PrimaryKey.isPrimaryKey(Reflect.get(payload, "prototype"))

/** Puts the key of an actor beside a payload. A primary key then holds within one actor. */
export const addressed = (keys: ActorKeys, rpc: Rpc.Any): AnyRpc => {
  const { _tag, payloadSchema } = propsOf(rpc)
  const payload = { key: keys.schema, payload: payloadSchema }
  const primaryKey = ({ key, payload }: { readonly key: ActorKey; readonly payload: unknown }) =>
    // Its Schema is a class with that method.
    `${keys.textOf(key)} ${PrimaryKey.value(payload as PrimaryKey.PrimaryKey)}`
  const wrapped = Rpc.make(_tag, { payload, ...hasPrimaryKey(payloadSchema) && { primaryKey } }).payloadSchema
  // Every procedure of an RpcGroup is an Rpc.
  return (rpc as AnyRpc).setPayload(wrapped).annotate(OfActor, keys)
}

type Method = (payload: unknown, options?: unknown) => unknown

const checkNames = (name: string, { requests }: ReplicatedService.AnyContract["rpcs"]): void => {
  const taken = requests.keys().find((tag) => tag.startsWith(reserved))
  if (taken === undefined) return
  throw new TypeError(`the actor "${name}" has a procedure "${taken}"; only Synod's own begin with "${reserved}"`)
}

const checkMigrations = (name: string, rpcs: ReplicatedService.AnyContract["rpcs"]): void => {
  const { annotations = Context.empty(), requests } = rpcs
  if (Context.get(annotations, PayloadMigrations.Migrations).length !== 0) {
    throw new TypeError(
      `the actor "${name}" has Actor.Migrations on its group, where they convert nothing; annotate the procedure that they are for`,
    )
  }
  for (const [tag, { annotations }] of requests) {
    PayloadMigrations.check(`the procedure "${name}.${tag}"`, Context.get(annotations, PayloadMigrations.Migrations))
  }
}

const erased = (name: string, options: Options<ActorKey, Rpc.Any>): Contract => {
  const keys = new ActorKeys(name, options.key)
  const partitionKey = new PartitionKey(name, keys, options.partitionKey)
  const bucketOf = (key: ActorKey) => partitionKey.bucketOf(key)
  const addressOf = (key: ActorKey): Address => ({
    name,
    text: keys.textOf(key),
    partition: () => partitionKey.textOf(key),
    drift: () => partitionKey.driftOf(key),
  })
  // A node checks the payload first. A client only makes a guess.
  const ofPayload: BucketOf = Object.assign((payload: Schema.Json) => bucketOf(partAt(payload, ["key"]) as ActorKey), {
    mayBeSlow: partitionKey.mayBeSlow,
  })
  const rpcs = RpcGroup.make(
    ...options.rpcs.requests.values().map((rpc) => addressed(keys, rpc).annotate(BucketOf, ofPayload)),
  )
    .annotateMerge(options.rpcs.annotations)
  const procedures = Record.fromEntries(rpcs.requests)
  const messages: Contract["messages"] = (key, use) =>
    Record.map(procedures, (rpc) => (payload) => use({ to: addressOf(key), rpc, key, payload }))
  return { name, keys, rpcs, messages, addressOf, bucketOf, partitionKey }
}

/** Makes a contract. */
export const make = <Name extends string, Key, Rpcs extends Rpc.Any>(
  name: Name,
  options: Options<Key, Rpcs>,
): Actor<Name, Key, Rpcs> => {
  checkOptions(`the actor "${name}"`, options, { key: "any", partitionKey: "any", rpcs: "any" }, "all")
  if (!Predicate.hasProperty(options.rpcs, "requests")) {
    throw new TypeError(`the actor "${name}" needs the option "rpcs"; make it with RpcGroup.make`)
  }
  checkNames(name, options.rpcs)
  checkMigrations(name, options.rpcs)
  const untyped: object = options
  // `ActorKeys` checks the key.
  const contract = erased(name, untyped as Options<ActorKey, Rpc.Any>)
  const service = ReplicatedService.contract(name, { rpcs: contract.rpcs })
  const bound = (methods: object) => (key: ActorKey = null) =>
    Record.map(
      methods as Record<string, Method>,
      (method): Method => (payload, callOptions) => method({ key, payload }, callOptions),
    )
  const local = bound(service.local)
  const actor = {
    _tag: "Actor",
    name,
    rpcs: options.rpcs,
    client: Effect.map(service.client, bound),
    stale: Effect.map(service.stale, bound),
    live: bound(service.live),
    list: listing(name),
    send: (key: ActorKey = null, when?: unknown) =>
      contract.messages(key, (message) => withTurn(`${name}.send`, (turn) => turn.send(message, when))),
    local: (key: ActorKey = null) =>
      Record.map(local(key), (method) => (payload: unknown) =>
        // A function of `local` returns an Effect.
        withTurn(`${name}.local`, (turn) =>
          turn.call(contract.addressOf(key), method(payload) as Effect.Effect<unknown>))),
  }
  contracts.set(actor, contract)
  const typed: object = actor
  // The Schemas of each procedure determine the types of its functions.
  return typed as Actor<Name, Key, Rpcs>
}
