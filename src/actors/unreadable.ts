/**
 * Finds the waiting messages, timers and jobs that this version of a program cannot read.
 *
 * @module
 */
import { Cause, Exit, Iterable, Result, type Schema } from "effect"
import { memoize } from "effect/Function"
import type * as Rpc from "effect/rpc/Rpc"
import { counted } from "../internal/counted.ts"
import { messageOf } from "../internal/messageOf.ts"
import { propsOf } from "../replicated/machine/service/annotations.ts"
import * as Exact from "../replicated/machine/service/Exact.ts"
import type { ProvidedByKey } from "../replicated/machine/service/Service.ts"
import type { JsonCodec } from "../runtime/SchemaCodec.ts"
import { resultProcedureOf } from "./admin.ts"
import { type Channels, countHalfSent, messagesIn } from "./Channels.ts"
import { type Entry, isJob, variantOf } from "./Outbox.ts"
import type { Reading, Waiting } from "./PayloadMigrations.ts"
import * as StoredCallers from "./StoredCallers.ts"

type Decoder = Pick<JsonCodec<unknown>, "decode">

const mismatch = "its payload does not match the Schema"

const decodeWith = (codec: Decoder, json: Schema.Json): Result.Result<unknown, string> => {
  const decoded = codec.decode(json)
  if (Exit.isSuccess(decoded)) return Result.succeed(decoded.value)
  return Result.fail(`${mismatch}: ${messageOf(Cause.squash(decoded.cause))}`)
}

const faultAmong = (read: Result.Result<unknown, string>): string | undefined =>
  Result.isFailure(read) ? read.failure : undefined

/** Why a codec refuses this JSON; `undefined` if it does not. */
export const faultIn = (codec: Decoder, json: Schema.Json): string | undefined => faultAmong(decodeWith(codec, json))

/** Migrates and decodes a payload, or says why it cannot. */
export const readPayload = (
  codec: Decoder,
  migrations: Reading,
  waiting: Waiting,
): Result.Result<unknown, string> =>
  Result.flatMap(
    Result.try({ try: () => migrations.read(waiting), catch: messageOf }),
    (json) => decodeWith(codec, json),
  )

/** Why a payload cannot be read; `undefined` if it can. */
export const faultInPayload = (...given: Parameters<typeof readPayload>): string | undefined =>
  faultAmong(readPayload(...given))

// The Schemas of procedures need no services.
const codecOf = memoize((rpc: Rpc.Any) => Exact.make(propsOf(rpc).payloadSchema as Schema.Codec<unknown, unknown>))

interface Reader {
  readonly faultIn: (payload: string, version?: number) => string | undefined
}

/** What a type of actor can send to and enqueue, by name. */
export interface Receivers {
  readonly actors: ReadonlyMap<string, ReadonlyMap<string, Rpc.Any>>
  readonly jobs: ReadonlyMap<string, Reader>
  readonly migrationsOf: (entry: Entry) => Reading
  /** Whether a handler may still read the provided service with this key, although it has no Schema. */
  readonly mayNeed: (key: string) => boolean
}

/** Why a job cannot run with this worker, or without one; `undefined` if it can. */
export const faultOfJob = (worker: Reader | undefined, { payload, procedure, version }: Entry): string | undefined =>
  worker === undefined ? `"${procedure}" is no longer in the option "uses"` : worker.faultIn(payload, version)

/** Why this version cannot read an entry; `undefined` if it can. */
export const faultOf = ({ actors, jobs, migrationsOf }: Receivers, entry: Entry): string | undefined => {
  const { isAwaited, procedure, service } = entry
  const procedures = actors.get(service)
  if (procedures === undefined) return `"${service}" is no longer in the option "uses"`
  if (isJob(entry)) {
    const isUnheard = isAwaited === true && !procedures.has(resultProcedureOf(procedure))
    return faultOfJob(jobs.get(procedure), entry) ?? (isUnheard ? 'it has no handler in "onResult"' : undefined)
  }
  const rpc = procedures.get(procedure)
  return rpc === undefined
    ? "this version has no such procedure"
    : faultInPayload(codecOf(rpc), migrationsOf(entry), entry)
}

/** Only its handler gets the caller of an entry, so that of a job matters only if its result is awaited. */
const faultOfCaller = ({ actors, mayNeed }: Receivers, schemas: ProvidedByKey, entry: Entry): string | undefined => {
  const { isAwaited, procedure, provided, service } = entry
  if (provided !== undefined) {
    const fault = isAwaited === false ? undefined : StoredCallers.faultIn(schemas, provided, service, mayNeed)
    return fault && `${fault}. That may show only later in its chain, at the first handler that needs the caller`
  }
  const rpc = isJob(entry) ? undefined : actors.get(service)?.get(procedure)
  if (rpc === undefined || propsOf(rpc).middlewares.size === 0 || schemas.size === 0) return undefined
  return "it has no caller, but its procedure now has middleware; add that procedure to its group after the middleware"
}

/** Migrations may be slow, so each entry that needs one begins a new time limit. */
const timeFor = ({ migrationsOf }: Receivers, entry: Entry): ReadonlyArray<string> =>
  migrationsOf(entry).pendingFor(entry).length === 0 ? [] : [""]

/** The fault of a caller brings its own cure, and no migration converts a caller. */
const cureOfCaller = 'You can also first discard them with "synod messages"'

const cureOfPayload = (fault: string): string => {
  if (!fault.startsWith(mismatch)) {
    return 'Deploy a version that can run them, or first discard them with "synod messages"'
  }
  const cure = 'Keep what reads them, convert them with Migration.payload, or first discard them with "synod messages"'
  if (fault.includes("excess property")) return `This version has dropped or renamed that field. ${cure}`
  return fault.includes("Missing key") ? `${cure}. If that field is new, make it optional` : cure
}

/** One sentence for each procedure and job with such entries. It leaves out those that are set aside. */
export function* describeAll(receivers: Receivers, schemas: ProvidedByKey, system: Channels): Generator<string> {
  const found = new Map<string, { readonly why: string; readonly noun: string; readonly to: string; count: number }>()
  for (const entry of Iterable.appendAll(system.outbox, messagesIn(system))) {
    if (entry.kind === "failed") continue
    yield* timeFor(receivers, entry)
    const ownFault = faultOf(receivers, entry)
    const fault = ownFault ?? faultOfCaller(receivers, schemas, entry)
    if (fault === undefined) continue
    const noun = entry.kind === "scheduled" ? "message" : entry.kind
    const to = noun !== "job"
      ? `for ${entry.service}.${entry.procedure} ${ownFault === undefined ? "may" : "would"} be stuck`
      : `of ${entry.procedure} ${ownFault === undefined ? 'would run, but be stuck in "onResult"' : "would be stuck"}`
    const why = `${fault}. ${ownFault === undefined ? cureOfCaller : cureOfPayload(fault)}`
    const group = found.get(noun + to) ?? { why, noun, to, count: 0 }
    found.set(noun + to, group)
    group.count++
  }
  yield* found.values().map(({ count, noun, to, why }) => `${counted(count, `waiting ${noun}`)} ${to}: ${why}`)
}

/** A note on the messages that `describeAll` cannot judge, because no partition holds all of their pieces. */
export const describeHalfSent = (system: Channels): ReadonlyArray<string> => {
  const count = countHalfSent(system)
  const [are, theyHave] = count === 1 ? ["is", "it has"] : ["are", "they have"]
  return count === 0 ? [] : [
    `note: preflight could not read ${counted(count, "long message")} that ${are} half sent to another partition. ` +
    `Run preflight again once ${theyHave} arrived, or on a later backup`,
  ]
}

/** A note for each step and each procedure or job whose waiting payloads it will convert. */
export const describeSteps = ({ migrationsOf }: Receivers, system: Channels): Iterable<string> => {
  const counts = new Map<string, number>()
  for (const entry of Iterable.appendAll(system.outbox, messagesIn(system))) {
    for (const step of migrationsOf(entry).pendingFor(entry)) {
      const subject = `the migration "${step}" of ${entry.service}.${entry.procedure}`
      counts.set(subject, (counts.get(subject) ?? 0) + 1)
    }
  }
  return counts.entries().map(([subject, count]) =>
    `note: ${subject} has ${counted(count, "waiting payload")} to convert`
  )
}

/** A note on the entries that are set aside. They hold up nothing, but an operator may still want to retry them. */
export function* describeAside(receivers: Receivers, { outbox }: Channels): Generator<string> {
  let example: string | undefined
  let count = 0
  for (const entry of Iterable.filter(outbox, ({ kind }) => kind === "failed")) {
    yield* timeFor(receivers, entry)
    const fault = variantOf(entry)._tag === "FailedJob"
      ? faultOfJob(receivers.jobs.get(entry.procedure), entry)
      : faultOf(receivers, entry)
    if (fault === undefined) continue
    example ??= `${entry.service}.${entry.procedure} from ${entry.actor}: ${fault}`
    count++
  }
  if (example === undefined) return
  yield `note: this version could not retry ${count} of the messages and jobs that are set aside, such as ${example}. ` +
    'If you need them, first look at them with "synod messages"'
}

/** A note on the jobs without a caller, as all from older versions are. Only a run shows whether an `onResult` reads one. */
export const describeCallerless = (schemas: ProvidedByKey, { outbox }: Channels): ReadonlyArray<string> => {
  const lacksCaller = ({ isAwaited, kind, procedure, provided }: Entry) =>
    provided === undefined && kind !== "failed" && (isAwaited === true || procedure.startsWith(resultProcedureOf("")))
  const count = schemas.size === 0 ? 0 : Iterable.size(Iterable.filter(outbox, lacksCaller))
  return count === 0 ? [] : [
    `note: no caller is stored with ${counted(count, "waiting job")}. If "onResult" reads the caller, use ` +
    "Effect.serviceOption there, or their results will be stuck",
  ]
}

/** Notes on the provided services that stored callers lack. Only a run shows whether a handler reads one. */
export const describeLacking = (schemas: ProvidedByKey, system: Channels): Iterable<string> => {
  const counts = new Map<string, number>()
  for (const { isAwaited, kind, provided } of Iterable.appendAll(system.outbox, messagesIn(system))) {
    if (provided === undefined || kind === "failed" || isAwaited === false) continue
    for (const key of StoredCallers.lackedBy(schemas, provided)) counts.set(key, (counts.get(key) ?? 0) + 1)
  }
  return counts.entries().map(([key, count]) =>
    `note: the caller of ${count} of the waiting messages, timers and jobs lacks "${key}". If a handler reads that service, use ` +
    "Effect.serviceOption there, or its work will be stuck"
  )
}
