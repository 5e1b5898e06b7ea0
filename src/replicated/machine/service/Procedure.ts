/**
 * A service in the form that replicas run: its Schemas are compiled, and its types erased.
 *
 * @module
 */
import { Context, Duration, identity, Option, Result, Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import * as Rpc from "effect/rpc/Rpc"
import { isStreamSchema } from "effect/rpc/RpcSchema"
import { once } from "../../../internal/memoize.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { copyOf, nestsAtMost } from "../../../model/Json.ts"
import { isAnyJson } from "../../../model/storable/declarations.ts"
import * as Storable from "../../../model/storable/Storable.ts"
import type { Key } from "../../../model/table/Key.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { Topics } from "../../wire/watches.ts"
import {
  accessOf,
  Bounded,
  defectSchemaOf,
  FailsFast,
  ForOperators,
  keysOf,
  OwnerOf,
  parseOptionsOf,
  propsOf,
  ReadOnly,
  TimeLimit,
} from "./annotations.ts"
import { Codecs } from "../codec/Codecs.ts"
import { compileForCommands, type ForCommands } from "../commands/compile.ts"
import { mayNestDeeply } from "../run/depth.ts"
import { maxStoredDepth } from "../limits.ts"
import { Migrations } from "../deploy/Migrations.ts"
import { type DueTable, dueTablesOf } from "../due/DueRows.ts"
import * as Exact from "./Exact.ts"
import { errorOf, watchOf } from "./Middleware.ts"
import { BucketOf, type Placement, placementOf } from "./Placement.ts"
import { programOf } from "./programOf.ts"
import { Provided } from "../callers/Provided.ts"
import { isSurelyQuick } from "./quickSchemas.ts"
import { partsOf } from "./schemaParts.ts"
import type { Any, Body, Call, Deadlines, Fullness, Gauges, Outcome, Program, ProvidedByKey } from "./Service.ts"
import { Layout } from "../transactions/Layout.ts"

/**
 * Whether some part of a Schema may be both null and undefined. JSON has null for either, so a replica that starts from
 * a snapshot could hold null where others hold undefined.
 */
const isAmbiguous = (schema: Schema.Codec<unknown, unknown>): boolean =>
  partsOf(schema.ast).some((part) => {
    if (!SchemaAST.isUnion(part)) return false
    const choices = choicesOf(part)
    return choices.some(SchemaAST.isNull) && choices.some((one) => SchemaAST.isUndefined(one) || SchemaAST.isVoid(one))
  })

const choicesOf = ({ types }: SchemaAST.Union): ReadonlyArray<SchemaAST.AST> =>
  types.flatMap((type) => SchemaAST.isUnion(type) ? choicesOf(type) : [type])

/**
 * Whether the JSON form of a Schema contains `Schema.Any`. Effect passes such values through unchecked: `undefined`, a
 * Date or a function would be lost or changed in a snapshot, and replicas would differ.
 */
const isUnchecked = (schema: Schema.Codec<unknown, unknown>): boolean =>
  partsOf(Schema.toCodecJson(schema).ast).some(SchemaAST.isAny)

type Handle = (
  state: unknown,
  payload: unknown,
  call: Call,
) => Program<Outcome<unknown, unknown, unknown>, unknown>

type WhenFull = (payload: unknown, full: Fullness) => unknown

/** A procedure of a service. */
export interface Procedure {
  /** As in "Theatre.Book". */
  readonly fullName: string
  readonly isReadOnly: boolean
  readonly access: ReturnType<typeof accessOf>
  readonly isForOperators?: boolean
  readonly actorKeys?: ReturnType<typeof keysOf>
  readonly ownerOf?: OwnerOf | undefined
  readonly failsFast?: boolean
  readonly isBounded?: boolean
  readonly bucketOf?: BucketOf | undefined
  readonly timeLimitMs: number
  readonly payload: SchemaCodec.JsonCodec<unknown>
  /** Whether no input can make the check of its payload slow. */
  readonly hasQuickPayload: () => boolean
  readonly success: SchemaCodec.JsonCodec<unknown>
  /** Includes the errors of its middleware. */
  readonly error: SchemaCodec.JsonCodec<unknown>
  /** Encodes a defect, if the procedure has a Schema for that, and the defect matches it. */
  readonly defect: (defect: unknown) => { readonly value: Schema.Json } | undefined
  readonly handle: Handle
  readonly whenFull: WhenFull | undefined
  /** The Schema of `success`. */
  readonly schema: Schema.Codec<unknown, unknown>
  readonly payloadAst: SchemaAST.AST
}

export interface Compiled {
  readonly name: string
  readonly procedures: ReadonlyMap<string, Procedure>
  /** The services that its handlers may call, by name, with the procedures that it knows of them. */
  readonly uses: ReadonlyMap<string, ReadonlyArray<string>>
  readonly isReentrant: boolean
  /** Whether its state has the annotation `unchecked`. */
  readonly isUnchecked: boolean
  readonly hasOnlyFlags: boolean
  readonly mayHaveDeepState: () => boolean
  readonly mayHaveDeepChanges: () => boolean
  readonly placement: Placement | undefined
  /** The annotations of its RpcGroup. */
  readonly annotations: Context.Context<never> | undefined
  readonly provided: Provided
  /** The errors of the middleware that guards its watches. */
  readonly watchError: SchemaCodec.JsonCodec<unknown>
  /** Its option `mayWatch`, as a read whose payload is the topics. */
  readonly mayWatch: Procedure | undefined
  readonly state: SchemaCodec.JsonCodec<unknown>
  /** Convert the state to its stored form, and back. */
  readonly codecs: () => Codecs
  readonly migrations: Migrations
  readonly commands: ForCommands
  /** Accepts a new state in place of the last one. Throws a `NotStorable` if the Schema would not store it completely. */
  readonly validateAndFreeze: (now: unknown, before?: unknown) => unknown
  /** Turns a frozen state back into an ordinary one. */
  readonly thaw: (state: unknown) => unknown
  readonly layout: () => Layout
  readonly stamp: {
    readonly rows: unknown
    readonly change: (change: unknown, index: number) => unknown
    readonly isProvisional?: { readonly [tag: string]: ((payload: unknown) => boolean) | undefined }
  } | undefined
  readonly initial: unknown
  readonly change: SchemaCodec.JsonCodec<unknown>
  readonly topics: ((change: unknown) => ReadonlyArray<string>) | undefined
  readonly gauges: Gauges<unknown>
  readonly preflight: ((state: unknown, provided: ProvidedByKey) => Iterable<string>) | undefined
  readonly guardRow: ((state: unknown, table: string, key: Key) => string | undefined) | undefined
  /** What runs without a call; `undefined` if nothing does. */
  readonly deadlines: Timed | undefined
}

/** Whether each of its procedures has a time limit. Otherwise its author has vouched for its code. */
export const hasTimeLimits = ({ procedures }: Compiled): boolean =>
  procedures.values().every(({ timeLimitMs }) => timeLimitMs < Infinity)

/** The work that a service does at set times. */
export interface Timed {
  readonly ofState: Deadlines<unknown, unknown> | undefined
  readonly ofRows: ReadonlyArray<DueTable>
}

/** Reports a bug of a service: a handler that threw, suspended, or did something else that it may not do. */
export type OnDefect = (where: string, defect: unknown) => void

type Refuse = (problem: string) => Error

type MakeCodec = (schema: Schema.Codec<unknown, unknown>) => SchemaCodec.JsonCodec<unknown>

const codecOf = (
  schema: Schema.Codec<unknown, unknown>,
  what: string,
  refuse: Refuse,
  make: MakeCodec = SchemaCodec.make,
): SchemaCodec.JsonCodec<unknown> => {
  if (isUnchecked(schema)) {
    throw refuse(
      `${what} contains Schema.Any, which also accepts values without JSON; use Schema.Unknown`,
    )
  }
  return make(schema)
}

/**
 * Gives each handler its own copy of the payload. Without that, a Schema that accepts any JSON would share the payload
 * with the log.
 */
const unshared = (
  schema: Schema.Codec<unknown, unknown>,
  options?: SchemaAST.ParseOptions,
): SchemaCodec.JsonCodec<unknown> => {
  // No other option may loosen the checks, or change how old entries are read.
  const codec = Exact.make(schema, options?.errors && { errors: options.errors })
  const isShared = partsOf(Schema.toCodecJson(schema).ast).some(isAnyJson)
  return isShared ? { ...codec, decode: (input) => codec.decode(copyOf(input)) } : codec
}

/** A client gets only the text of a defect whose JSON is longer. */
const maxDefectValueLength = 2 ** 20

const defectOf = (rpc: Rpc.Any): Procedure["defect"] => {
  const schema = defectSchemaOf(rpc)
  const codec = schema && SchemaCodec.make(schema)
  return (defect) => {
    const encoded = codec && Result.getOrUndefined(Result.try(() => ({ value: codec.encode(defect) })))
    if (encoded === undefined || !nestsAtMost(encoded, maxStoredDepth)) return undefined
    return JsonLength.of(encoded) <= maxDefectValueLength ? encoded : undefined
  }
}

const procedureOf = (service: Any, rpc: Rpc.Any): Procedure => {
  const { annotations, payloadSchema, successSchema } = propsOf(rpc)
  // The types of `ReplicatedService.make` ensure handlers that match the procedures.
  const handlers = service.handlers as { readonly [tag: string]: Handle | undefined }
  const whenFull = service.whenFull as { readonly [tag: string]: WhenFull | undefined }
  const refuse = (problem: string) => new Error(`service "${service.name}", procedure "${rpc._tag}": ${problem}`)
  if (isStreamSchema(successSchema)) {
    throw refuse("its success is a stream; return one value, and let clients watch the changes of the service")
  }
  const handle = handlers[rpc._tag]
  if (handle === undefined) throw refuse("it has no handler; give it one")
  const timeLimit = Option.filter(Duration.fromInput(Context.get(annotations, TimeLimit)), Duration.isPositive)
  if (Option.isNone(timeLimit)) throw refuse('its TimeLimit is not a positive duration; write it like "30 seconds"')
  const codec = (schema: Schema.Top, what: string, make?: MakeCodec) =>
    codecOf(schema as Schema.Codec<unknown, unknown>, what, refuse, make)
  const bucketOf = Context.get(annotations, BucketOf)
  return {
    fullName: `${service.name}.${rpc._tag}`,
    isReadOnly: Context.get(annotations, ReadOnly),
    access: accessOf(rpc),
    isForOperators: Context.get(annotations, ForOperators),
    actorKeys: keysOf(rpc),
    ownerOf: Context.get(annotations, OwnerOf),
    failsFast: Context.get(annotations, FailsFast),
    isBounded: Context.get(annotations, Bounded),
    bucketOf,
    timeLimitMs: Duration.toMillis(timeLimit.value),
    payload: codec(payloadSchema, "its payload", (schema) => unshared(schema, parseOptionsOf(rpc))),
    hasQuickPayload: () => bucketOf?.mayBeSlow !== true && isSurelyQuick(payloadSchema.ast),
    success: codec(successSchema, "its success"),
    error: codec(errorOf(rpc), "its error"),
    defect: defectOf(rpc),
    handle,
    whenFull: whenFull[rpc._tag],
    schema: successSchema as Schema.Codec<unknown, unknown>,
    payloadAst: payloadSchema.ast,
  }
}

const mayWatchOf = (service: Any): Procedure | undefined => {
  // The types of `ReplicatedService.make` ensure such a function.
  const guard = service.mayWatch as ((...given: Parameters<Handle>) => Body<unknown>) | undefined
  if (guard === undefined) return undefined
  const mayWatch: Handle = function* (state, topics, call) {
    return [state, yield* programOf(guard(state, topics, call))]
  }
  const rpc = Rpc.make("mayWatch", { payload: Schema.UndefinedOr(Topics), success: Schema.Boolean })
  return procedureOf({ ...service, handlers: { mayWatch } }, rpc.annotate(ReadOnly, true))
}

const timedOf = (service: Any, refuse: Refuse): Timed | undefined => {
  const ofState = service.deadlines as Timed["ofState"]
  const ofRows = dueTablesOf(service, refuse)
  return ofState === undefined && ofRows.length === 0 ? undefined : { ofState, ofRows }
}

const usesOf = ({ contracts = [], uses: services = [] }: Any, refuse: Refuse): Compiled["uses"] => {
  const uses = [...services, ...contracts]
  // A module that is still loading gives `undefined`.
  if (!uses.every((used) => typeof used?.name === "string")) {
    throw refuse(`its option "uses" has an item that is not a service; list results of ReplicatedService.make`)
  }
  // The order of the list must not matter: it would decide whose due work runs first.
  const sorted = uses.toSorted((a, b) => a.name < b.name ? -1 : 1)
  return new Map(sorted.map(({ name, rpcs }) => [name, [...rpcs.requests.keys()]]))
}

const compiled = (service: Any): Compiled => {
  const { changes, gauges = {}, initial, migrations = [], name, rpcs } = service
  const codecs = once(() => new Codecs(service.state))
  const refuse = (problem: string) => new Error(`service "${name}": ${problem}`)
  // The state is checked when a handler returns it. Snapshots must still accept states that an older version let
  // through.
  const state = codecOf(service.state, "its state", refuse, (schema) => Exact.make(schema, { disableChecks: true }))
  if (isAmbiguous(service.state)) {
    throw refuse(
      "its state may be null or undefined in one place, and both have the same JSON; use Schema.optionalKey, or one " +
        "of the two",
    )
  }
  try {
    SchemaCodec.make(service.state).encode(initial)
  } catch (error) {
    const fault = messageOf(error)
    throw refuse(`its initial state does not match its Schema, or has no JSON: ${fault}; give it a valid one`)
  }
  const procedures = new Map(Array.from(rpcs.requests, ([tag, rpc]) => [tag, procedureOf(service, rpc)]))
  const answers = [...procedures.values()].flatMap(({ isReadOnly, schema }) => isReadOnly ? [] : [schema])
  return {
    name,
    procedures,
    uses: usesOf(service, refuse),
    isReentrant: service.reentrant === true,
    isUnchecked: Storable.isUnchecked(service.state),
    hasOnlyFlags: service.onlyFlags === true,
    mayHaveDeepState: () => mayNestDeeply(service.state.ast),
    mayHaveDeepChanges: () => mayNestDeeply(changes.ast),
    placement: placementOf(service),
    annotations: rpcs.annotations,
    provided: new Provided(service.provided ?? {}, (schema, what) => codecOf(schema, what, refuse, unshared), refuse),
    watchError: SchemaCodec.make(errorOf(watchOf(service))),
    mayWatch: mayWatchOf(service),
    state,
    codecs,
    migrations: new Migrations(name, migrations, () => codecs().tables.map(({ codec }) => codec), refuse),
    commands: compileForCommands(service, state.decode, answers),
    validateAndFreeze: Storable.make(service.state, { bareRecords: true }),
    thaw: Storable.isUnchecked(service.state) ? identity : (frozen) => SchemaCodec.copy(state, frozen),
    layout: once(() => new Layout(service.state)),
    stamp: service.stamp as Compiled["stamp"],
    initial,
    change: codecOf(changes, "the Schema of its changes", refuse),
    topics: service.topics as Compiled["topics"],
    gauges: gauges as Compiled["gauges"],
    preflight: service.preflight as Compiled["preflight"],
    guardRow: service.guardRow as Compiled["guardRow"],
    deadlines: timedOf(service, refuse),
  }
}

/** Prepares a service for running, once for all replicas of the process. Throws if it is invalid. */
export const compile: (service: Any) => Compiled = memoize(compiled)
