/**
 * A type of actor in the form that its service runs: the Schema of the service's state, and how to find things there.
 *
 * @module
 */
import { type Context, Effect, Option, Record, Schema } from "effect"
import type { Fields } from "../internal/functionText.ts"
import { violated } from "../internal/invariant.ts"
import { messageOf } from "../internal/messageOf.ts"
import type { ActorKey, ActorKeys } from "../model/ActorKey.ts"
import { contains, type Range } from "../model/Partition.ts"
import * as Storable from "../model/storable/Storable.ts"
import * as Table from "../model/Table.ts"
import { definedBy } from "../model/table/schema.ts"
import { codeOf, functionOf, wrappingCode } from "../model/table/Selector.ts"
import { isMutable } from "../replicated/machine/codec/Codecs.ts"
import { Provided, withoutMarks } from "../replicated/machine/callers/Provided.ts"
import type { ProvidedByKey } from "../replicated/machine/service/Service.ts"
import type { Any, Call } from "../replicated/ReplicatedService.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"
import type { Channel } from "../partitions/letters.ts"
import { resultProcedureOf } from "./admin.ts"
import * as Channels from "./Channels.ts"
import type { Contract } from "./contract.ts"
import { Deletions } from "./deletion/Deletions.ts"
import { isReplayed } from "./replayed.ts"
import * as StoredCallers from "./StoredCallers.ts"
import { migrationsOfJob, migrationsOfResults, type Worker } from "./jobs/Work.ts"
import { type Draft, type Entry, type EntryKey, isOfJob, Outbox } from "./Outbox.ts"
import { migrationsOf, PayloadMigrations, type Reading } from "./PayloadMigrations.ts"
import { share, type Shared, type SharedRow, type SharedTable, type Wrapping, wrappingOf } from "./tables.ts"
import type { StateIndexes } from "./types.ts"
import { withMarks } from "./placement.ts"

/** The part of the state that belongs to Synod. */
export interface System extends Channels.Channels {
  /** `ActorKeys.shape`, or `Type.keyWithMarks`. A version with another key would not find the actors, so it must not read this state. */
  readonly key: string
  readonly deletions: Deletions
  /** Under Mencius, jobs go through a queue until this is set: see `jobs/legacy.ts`. */
  readonly keepsJobs?: true
}

/** The state of the service. */
export type State = { readonly [table: string]: SharedTable } & { readonly actors: SharedTable } & {
  readonly system: System
}

/** A state with another table of actors' rows. */
export const withTable = (state: State, name: string, table: SharedTable): State =>
  Object.assign({}, state, { [name]: table })

/** A state with other tables of Synod. */
export const withSystem = (state: State, changed: Partial<System>): State =>
  Object.assign({}, state, { system: { ...state.system, ...changed } })

/** The parts of a definition that decide what is stored. */
export interface Storage extends Pick<Any, "migrations"> {
  readonly state?: Schema.Codec<unknown, unknown>
  readonly initial?: unknown
  readonly tables?: { readonly [name: string]: Schema.Top }
  readonly indexes?: { readonly [name: string]: Fields | StateIndexes<ActorKey, unknown>[string] }
  readonly provided?: object
}

/** The members of a handler's `self`, and the fields of the service's state. */
const takenNames = ["key", "date", "exists", "state", "set", "update", "timer", "cancel", "delete", "actors", "system"]

/** The key of an actor in the table of states. Most are strings, which compare fastest alone. */
export const rowKeyOf = (keys: ActorKeys, key: ActorKey): Table.Key =>
  key === null || typeof key === "object" ? keys.partsOf(key) : key

/** A later version may add a table, which the stored state then lacks. */
const orEmpty = (table: Schema.Top) => Schema.withDecodingDefaultKey<Schema.Top>(Effect.succeed([]))(table)

const noMigrations = new PayloadMigrations([])

/** A type of actor. */
export class Type {
  readonly contract: Contract
  /** The names of the actors and the jobs that its handlers may use. */
  readonly uses: ReadonlySet<string>
  /** The contracts of those actors, and its own. */
  readonly receivers: ReadonlyMap<string, Contract>
  /** The workers of those jobs. */
  readonly jobs: ReadonlyMap<string, Worker>
  /** The names of the jobs whose results it takes. */
  readonly awaited: ReadonlySet<string>
  readonly states: Wrapping
  readonly initial: unknown
  readonly tables: Readonly<Record<string, Shared>>
  /** Older versions of Synod would purge a deleted actor's new rows too. With this in `system.key`, they refuse the state. */
  readonly keyWithMarks: string
  readonly schema: Schema.Codec<State, unknown>
  /** The state of a service without actors. */
  readonly empty: State
  private readonly provided: Provided
  /** The steps for the results of its jobs, by their procedures. */
  private readonly ofResults: ReadonlyMap<string, Reading | undefined>

  /** Throws if the definition is invalid. */
  constructor(
    contract: Contract,
    storage: Storage,
    others: ReadonlyArray<Contract>,
    jobs: ReadonlyMap<string, Worker>,
    awaited: Iterable<string>,
  ) {
    const { keys, name } = this.contract = contract
    const { indexes = {}, provided = {}, state = Schema.Struct({}), tables = {} } = storage
    const refuse = (problem: string) => new TypeError(`the actor "${name}": ${problem}`)
    const taken = takenNames.find((table) => Object.hasOwn(tables, table))
    if (taken !== undefined) throw refuse(`a table cannot be named "${taken}"; give it another name`)
    this.receivers = new Map([...others, contract].map((one) => [one.name, one]))
    this.uses = new Set([...this.receivers.keys(), ...jobs.keys()])
    this.jobs = jobs
    this.ofResults = new Map(
      jobs.entries().map(([job, one]) => [resultProcedureOf(job), migrationsOfResults(one)]),
    )
    this.keyWithMarks = withMarks(keys.shape)
    this.awaited = new Set(awaited)
    this.states = wrappingOf(keys, state, `the state of the actor "${name}"`)
    this.initial = initialOf(state, storage.state === undefined ? {} : storage.initial, refuse)
    this.tables = Record.map(tables, (own, table) => share(keys, own, `the table "${table}" of the actor "${name}"`))
    this.provided = new Provided(provided, (schema) => SchemaCodec.make(schema), refuse)
    const actors = Table.schema(this.states.schema, {
      key: ({ actor }) => rowKeyOf(keys, actor),
      indexes: Record.map(indexes, (selector, index) => {
        const what = `the index "${index}" of the actor "${name}"`
        const keyOf = typeof selector === "function" ? selector : functionOf(selector, state.ast, what)
        const ofRow = (row: SharedRow) => keyOf(this.states.unwrap(row), row.actor)
        return wrappingCode("actor", codeOf(keyOf), ofRow, this.states.readsOf(codeOf(keyOf)))
      }),
    })
    definedBy(actors).layout = this.states.layout
    const message = `the key of "${name}" is now (${keys.shape}), but a key can never change; define another actor`
    const system = Schema.Struct({
      key: Schema.Literals([keys.shape, this.keyWithMarks]).annotate({ message }),
      outbox: Outbox,
      deletions: Deletions,
      keepsJobs: Schema.optionalKey(Schema.Literal(true)),
      ...Record.map(Channels.tables, orEmpty),
    })
    const schema: Schema.Top = Schema.Struct({
      system,
      actors,
      ...Record.map(this.tables, ({ table }) => orEmpty(table)),
    })
    // It has the fields of `State`, which has no type of its own for each table.
    this.schema = schema as Schema.Codec<State, unknown>
    this.empty = Schema.decodeUnknownSync(this.schema)({
      actors: [],
      system: { key: keys.shape, outbox: [], deletions: [] },
    })
  }

  /** Whether an entry belongs to a partition. After a split, those of the other half stay for a while. */
  isOwned({ actor, bucket }: Pick<Entry, "actor" | "bucket">, partition: Range | undefined): boolean {
    return partition === undefined || contains(partition, bucket ?? this.contract.bucketOf(JSON.parse(actor)))
  }

  /** The entry with a key, if it belongs to a partition. */
  entryAt({ system }: State, key: EntryKey, partition: Range | undefined): Entry | undefined {
    return Option.getOrUndefined(
      Option.filter(Table.get(system.outbox, key), (entry) => this.isOwned(entry, partition)),
    )
  }

  /** The steps for the payload of a message, a timer or a job. */
  migrationsOf(entry: Entry): Reading {
    const { procedure, service } = entry
    if (isOfJob(entry)) {
      const worker = this.jobs.get(procedure)
      return (worker && migrationsOfJob(worker)) ?? noMigrations
    }
    const rpc = this.receivers.get(service)?.rpcs.requests.get(procedure)
    return (rpc === undefined ? this.ofResults.get(procedure) : migrationsOf(rpc)) ?? noMigrations
  }

  /** The actor whose state is in the row with this key. */
  actorAt(key: Table.Key): ActorKey {
    return this.contract.keys.fromParts(typeof key === "object" ? key : [key])
  }

  /** The bucket of a message's receiver; `undefined` for any other entry, or if this version lacks the receiver. */
  targetOf({ kind, payload, service }: Draft): number | undefined {
    return kind === "message" ? this.receivers.get(service)?.bucketOf(JSON.parse(payload).key) : undefined
  }

  /** The channel of a message for another partition. Partitions never merge, so all later ones of its lane take it too. */
  channelOf(draft: Draft, own: Range): Channel | undefined {
    const target = this.targetOf(draft)
    if (target === undefined || contains(own, target)) return undefined
    return { source: this.contract.bucketOf(JSON.parse(draft.actor)), target }
  }

  /** The caller that an entry keeps, as JSON. `hasMiddleware` says whether the entry's procedure has any. */
  encodeCaller(context: Context.Context<never>, hasMiddleware: boolean, call: Call): string | undefined {
    if (!isReplayed(call)) return StoredCallers.encode(schemasOf(call), context) ?? (hasMiddleware ? "{}" : undefined)
    return hasMiddleware ? JSON.stringify(withoutMarks(this.provided.encode(context))) : undefined
  }

  /** The services of a stored caller, or an error message. */
  decodeCaller(json: string, receiver: string, call: Call): Context.Context<never> | string {
    if (isReplayed(call)) return this.provided.decode(JSON.parse(json))
    return StoredCallers.decode(schemasOf(call), json, receiver)
  }
}

const schemasOf = ({ providedSchemas }: Call): ProvidedByKey =>
  providedSchemas?.() ?? violated("a call lacks the Schemas of the provided services")

/** A table of the service. */
export const tableIn = (state: State, name: string): SharedTable =>
  state[name] ?? violated(`the state has no table "${name}"`)

/** All actors that do not exist share it. So it is frozen, and shares no byte array with the program's own value. */
const initialOf = (schema: Schema.Codec<unknown, unknown>, initial: unknown, refuse: (problem: string) => Error) => {
  try {
    const validateAndFreeze = Storable.make(schema, { bareRecords: true })
    const frozen = validateAndFreeze(initial)
    return isMutable(schema.ast) ? validateAndFreeze(SchemaCodec.copy(SchemaCodec.make(schema), frozen)) : frozen
  } catch (error) {
    throw refuse(`its option "initial" does not match its "state": ${messageOf(error)}`)
  }
}
