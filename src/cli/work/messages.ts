/**
 * The messages, timers and jobs of actors, for `synod messages`. It needs none of their code.
 *
 * @module
 */
import { Effect, Number, Option, Predicate, Result, Schema, Stream } from "effect"
import { createHash } from "node:crypto"
import { contractOf } from "../../actors/admin.ts"
import { leaseOf } from "../../actors/jobs/Progress.ts"
import { type Entry, keyOf, type Variant, variantOf } from "../../actors/Outbox.ts"
import { fingerprintOf } from "../../actors/timers.ts"
import { counted } from "../../internal/counted.ts"
import { buckets, type Partition } from "../../model/Partition.ts"
import type { Cursor } from "../../model/Table.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { Partitions } from "../../partitions/contract.ts"
import * as Letters from "../../partitions/letters.ts"
import { allClusters, atPartition } from "../deployment.ts"
import { failure } from "../failure.ts"
import { fieldsOf, Json, nameOfActor, print, printAll, printError, startOf } from "../output.ts"
import { tableOf } from "../table.ts"
import type { StoreCall } from "./Store.ts"

/** A type of actor in one partition. */
interface Keeper {
  readonly type: string
  readonly partition: Partition | undefined
}

const clientOf = ({ partition, type }: Keeper) => atPartition(partition, contractOf(type).client)

/** An entry, and where it is kept. */
interface Found extends Keeper {
  readonly entry: Entry
}

/** Few, because entries come with their payloads. */
const pageSize = 100

/** How many requests are under way at a time. */
const concurrency = 16

const isActor = (service: string): StoreCall<boolean> =>
  Effect.flatMap(contractOf(service).client, ({ _messages }) => _messages({ limit: 1, onlyFaulty: true })).pipe(
    Effect.as(true),
    Effect.catchTag("Rejected", (error) => error.code === "NoProcedure" ? Effect.succeed(false) : Effect.fail(error)),
  )

/** The one type of actor that the operator has named, or else all that answer. `lack` names those that do not. */
const ownTypes = Effect.fnUntraced(function* (only: string | undefined) {
  const nodes = (yield* (yield* ReplicatedClient).status).map(({ status }) => status)
  const services = nodes.filter(Result.isSuccess).map(({ success }) => success.services ?? [])
  if (services.length === 0) yield* Effect.forEach(nodes, Effect.fromResult)
  const names = [...new Set(services.flat().map(({ name }) => name))].filter((name) => name !== Partitions.name)
  if (only !== undefined && names.includes(only) && (yield* isActor(only))) return { types: [only], lack: undefined }
  const problems = new Map<string, string>()
  const note = (name: string) => ({ message }: Error) =>
    Effect.as(Effect.sync(() => problems.set(name, message)), false)
  const types = yield* Effect.filter(names, (name) => Effect.catch(isActor(name), note(name)), { concurrency })
  const [first] = problems.values()
  const lack = first === undefined
    ? undefined
    : new Error(`cannot read the messages of ${[...problems.keys()].join(", ")}: ${first}`)
  if (only === undefined) return { types, lack }
  const cure = types.length === 0 ? "the nodes run none" : `use ${types.join(", ")}`
  return yield* Effect.fail(lack ?? new Error(`there is no type of actor "${only}": ${cure}`))
})

/** The types of actors in every partition. One that does not answer is a `lack` too. */
const typesOf = Effect.fnUntraced(function* (only: string | undefined) {
  const at = Effect.fnUntraced(function* (partition: Partition | undefined) {
    const found = yield* Effect.result(atPartition(partition, ownTypes(only)))
    const { lack, types } = Result.getOrElse(found, (lack) => ({ types: [], lack }))
    const named = lack && partition ? new Error(`partition ${partition.number}: ${lack.message}`) : lack
    return { types: types.map((type): Keeper => ({ type, partition })), lack: named }
  })
  const all = yield* Effect.forEach(yield* allClusters, at, { concurrency })
  return { types: all.flatMap(({ types }) => types), lack: all.find(({ lack }) => lack !== undefined)?.lack }
})

const entriesOf = (types: ReadonlyArray<Keeper>, onlyFaulty: boolean): Stream.Stream<Found, Error, ReplicatedClient> =>
  Stream.flatMap(Stream.fromArray(types), (keeper) => {
    const client = clientOf(keeper)
    const pageAfter = Effect.fnUntraced(function* (after: Cursor | null) {
      const { next, rows } = yield* (yield* client)._messages({ limit: pageSize, onlyFaulty, ...after && { after } })
      return [rows.map((entry) => ({ ...keeper, entry })), next] as const
    })
    return Stream.paginate(null, pageAfter)
  })

/** The key of an entry holds users' text, so an operator gets its digest. */
const idOf = ({ entry, type }: Found): string => {
  const text = JSON.stringify([type, keyOf(entry)]) + (fingerprintOf(entry) ?? "")
  return createHash("sha256").update(text).digest("hex").slice(0, 12)
}

/** A timer that has failed is tried again as a message. */
const kinds: Record<Variant["_tag"], string> = {
  Message: "message",
  Scheduled: "message",
  FailedMessage: "message",
  Timer: "timer",
  Job: "job",
  FailedJob: "job",
}

const kindOf = (entry: Entry): string => kinds[variantOf(entry)._tag]

const stateOf = ({ fault, kind }: Entry): string => kind === "failed" ? kind : fault === undefined ? "waiting" : "stuck"

const isRunning = ({ progress }: Entry): boolean => leaseOf(progress) !== undefined

const describe = (found: Found) => {
  const { entry, entry: { actor, dateMs, fault, kind, lane, procedure, progress, service }, type } = found
  const [json, isJob] = [JSON.parse(entry.payload), kindOf(entry) === "job"]
  return {
    id: idOf(found),
    kind: kindOf(entry),
    state: stateOf(entry),
    running: isRunning(entry),
    sender: { type, key: JSON.parse(actor) },
    receiver: isJob ? null : { type: service, key: json.key },
    procedure,
    timer: kind === "timer" || entry.wasTimer ? lane : null,
    due: dateMs === null ? null : new Date(dateMs).toJSON(),
    attempts: progress?.attempts ?? fault?.attempts ?? 0,
    error: fault?.error ?? progress?.error ?? null,
    payload: isJob ? json : json.payload,
  }
}

const head = ["id", "kind", "state", "sender", "receiver", "procedure", "attempts", "error"]

/** In JSON, all healthy entries have the state "waiting", and programs count on that. The field `running` tells them which jobs run. */
const stateInWords = (entry: Entry): string => isRunning(entry) ? "running" : stateOf(entry)

const cellsOf = (found: Found) => {
  const { attempts, error, id, kind, procedure, receiver, sender } = describe(found)
  const state = stateInWords(found.entry)
  return [id, kind, state, nameOfActor(sender), nameOfActor(receiver), procedure, `${attempts}`, error].map(startOf)
}

const hasLetters = Effect.fnUntraced(function* ({ partition, type }: Keeper) {
  if (partition === undefined) return false
  const client = yield* atPartition(partition, Letters.contractOf(type).client)
  return (yield* client["~letters.Waiting"]({ range: { from: 0, to: buckets }, after: null, limit: 1 })).length > 0
})

/** Such a message has left its outbox, and may have arrived already. So it has no id. */
const mentionLetters = Effect.fnUntraced(function* (types: ReadonlyArray<Keeper>) {
  const senders = new Set((yield* Effect.filter(types, hasLetters, { concurrency })).map(({ type }) => type))
  if (senders.size === 0) return
  const names = [...senders].join(", ")
  yield* printError(
    `Further messages from ${names} are on their way to another partition; "synod partitions" counts them.`,
  )
})

const isErrorCut = (found: Found): boolean => startOf(describe(found).error).endsWith("…")

const typeIsSender = "--type names the sender of a message, not its receiver."

/** Prints up to `limit` entries that are stuck or have failed. With `wantsAll`, also those that only wait. */
export const list = Effect.fnUntraced(function* (type: string | undefined, wantsAll: boolean, limit: number) {
  const { lack, types } = yield* typesOf(type)
  const found = yield* Stream.runCollect(Stream.take(entriesOf(types, !wantsAll), limit + 1))
  const shown = found.slice(0, limit)
  const none = wantsAll ? "no message, timer or job waits" : "no message, timer or job is stuck or has failed"
  if (shown.length > 0 || lack === undefined) {
    yield* printAll(shown.map(describe), shown.length === 0 ? none : tableOf([head, ...shown.map(cellsOf)]))
  }
  if (!(yield* Json) && shown.some(isErrorCut)) yield* printError('"synod messages show ID" prints the whole error.')
  if (shown.length === 0 && type !== undefined && lack === undefined) yield* printError(typeIsSender)
  if (found.length > limit) yield* printError(`There are more than these ${limit}. Raise --limit to see them.`)
  if (lack !== undefined || wantsAll) yield* mentionLetters(types)
  if (lack !== undefined) return yield* Effect.fail(lack)
})

const gone = (id: string): Effect.Effect<never, Error> =>
  failure(`no message, timer or job has the id "${id}" now: see synod messages list --all; synod queues has other ids`)

/** Searches the faulty entries first, since millions of others may wait. */
const find = Effect.fnUntraced(function* (type: string | undefined, id: string) {
  if (!/^[0-9a-f]{12}$/.test(id)) return yield* gone(id)
  const { lack, types } = yield* typesOf(type)
  const all = Stream.concat(entriesOf(types, true), entriesOf(types, false))
  const found = yield* Stream.runHead(Stream.filter(all, (one) => idOf(one) === id))
  return Option.isSome(found) ? found.value : yield* lack === undefined ? gone(id) : Effect.fail(lack)
})

/** Prints an entry with its payload and its whole error. */
export const show = Effect.fnUntraced(function* (type: string | undefined, id: string) {
  const found = yield* find(type, id)
  const { provided: caller = null } = found.entry
  const shown = describe(found)
  const { attempts, payload, receiver, sender } = shown
  const { running: _, ...forPeople } = shown
  const texts = {
    sender: nameOfActor(sender),
    receiver: nameOfActor(receiver),
    payload: JSON.stringify(payload),
    caller,
  }
  yield* print(
    { ...shown, ...caller !== null && { caller: JSON.parse(caller) } },
    fieldsOf({ ...forPeople, ...texts, state: stateInWords(found.entry), attempts: `${attempts}` }),
  )
})

const staysAside =
  'the nodes cannot read this message, so it stays aside; "synod messages show" says why. Pass it on yourself and discard it. If a deploy is the cause, a rollback helps too'

/** An entry that is tried again and fails begins a new count of attempts. */
const countStillAside = (keeper: Keeper, ids: ReadonlySet<string>): Effect.Effect<number, Error, ReplicatedClient> =>
  Stream.runCount(
    Stream.filter(entriesOf([keeper], true), (one) => ids.has(idOf(one)) && one.entry.fault?.attempts !== 1),
  )

/** Tries an entry again at once. */
export const retry = Effect.fnUntraced(function* (only: string | undefined, id: string) {
  const { entry, ...keeper } = yield* find(only, id)
  if (isRunning(entry)) {
    return yield* failure('the job is running, so it needs no retry; "synod queues cancel" would stop it')
  }
  if (yield* (yield* clientOf(keeper))._retry({ entry: keyOf(entry) })) {
    if (entry.kind === "failed" && (yield* countStillAside(keeper, new Set([id]))) > 0) {
      return yield* failure(staysAside)
    }
    return yield* print({ retried: 1 }, `the ${kindOf(entry)} is tried again`)
  }
  if (entry.fault !== undefined) return yield* gone(id)
  return yield* failure(`the ${kindOf(entry)} only waits for its turn or its date: it needs no retry`)
})

/** A call takes a megabyte, and needs some of that for itself. */
const maxKeyBytes = 2 ** 20 - 2 ** 10

const fitsCall = (entry: Entry): boolean => new TextEncoder().encode(JSON.stringify(keyOf(entry))).length <= maxKeyBytes

const tooLong = (count: number): string =>
  `Left out: ${counted(count, "message")} whose keys fit into no call. ` +
  'If the sender has a short key, "synod messages purge" deletes them.'

const retryAt = Effect.fnUntraced(function* (keeper: Keeper) {
  const all = yield* Stream.runCollect(entriesOf([keeper], true))
  const faulty = all.filter(({ entry }) => fitsCall(entry))
  if (faulty.length < all.length) yield* printError(tooLong(all.length - faulty.length))
  const { _retry } = yield* clientOf(keeper)
  const lanes = Map.groupBy(faulty.map(({ entry }) => entry), ({ actor, lane }) => JSON.stringify([actor, lane]))
  // Older nodes do not know that field, and stop no entry.
  const retry = (entry: Entry) => _retry({ entry: keyOf(entry), ...entry.fault?.wasStopped && { asNew: true } })
  const answers = yield* Effect.forEach(lanes.values(), Effect.forEach(retry), { concurrency })
  const aside = yield* countStillAside(keeper, new Set(faulty.filter(({ entry }) => entry.kind === "failed").map(idOf)))
  return { aside, retried: answers.flat().filter(Boolean).length - aside }
})

/** Tries all stuck and failed entries of a type again, each once, and those of a lane in their order. */
export const retryAll = Effect.fnUntraced(function* (type: string) {
  const { lack, types } = yield* typesOf(type)
  const counts = yield* Effect.forEach(types, retryAt)
  const retried = counts.reduce((sum, count) => sum + count.retried, 0)
  const aside = counts.reduce((sum, count) => sum + count.aside, 0)
  if (types.length > 0) yield* print({ retried }, `${counted(retried, "message")} tried again`)
  if (types.length > 0 && retried + aside === 0) {
    yield* printError(typeIsSender)
  }
  if (aside > 0) yield* printError(`The nodes cannot read ${counted(aside, "message")}; see "synod messages list".`)
  if (lack !== undefined) return yield* Effect.fail(lack)
})

/** Deletes an entry for good. */
export const discard = Effect.fnUntraced(function* (only: string | undefined, id: string) {
  const { entry, ...keeper } = yield* find(only, id)
  const { _discard } = yield* clientOf(keeper)
  const timer = fingerprintOf(entry)
  if (!(yield* _discard({ entry: keyOf(entry), ...timer !== undefined && { timer } }))) return yield* gone(id)
  const more = entry.kind === "timer" && entry.everyMs !== undefined ? ", and will not repeat" : ""
  yield* print({ discarded: 1 }, `the ${kindOf(entry)} is discarded${more}`)
})

const parseJson = Schema.decodeOption(Schema.fromJsonString(Schema.Json))

/** The fields of a type's keys, in their stored order. Any of its entries shows them. */
const fieldsOfKeys = Effect.fnUntraced(function* (keeper: Keeper) {
  const { rows: [entry] } = yield* (yield* clientOf(keeper))._messages({ limit: 1, onlyFaulty: false })
  const key = entry && Option.getOrUndefined(parseJson(entry.actor))
  return Predicate.isObject(key) ? Object.keys(key) : []
})

/** The stored texts that a typed key may mean. The keys of one type are all strings or none is, so only one can match. */
const textsOfKey = Effect.fnUntraced(function* (keeper: Keeper, typed: string) {
  const key = Option.getOrElse(parseJson(typed), () => typed)
  if (Predicate.isString(key)) return [JSON.stringify(key)]
  const order = Predicate.isObject(key) ? [...yield* fieldsOfKeys(keeper), ...Object.keys(key)] : undefined
  return [JSON.stringify(key, order), JSON.stringify(typed)]
})

/** A purge gives up once it has deleted so many more than it found at its start. */
const maxGrowth = 100_000

/** An actor in one partition, and how many messages and jobs it has there. */
interface Backlog extends Keeper {
  readonly actor: string
  readonly size: number
}

const backlogsOf = Effect.fnUntraced(function* (keeper: Keeper, typedKey: string) {
  const { _backlog } = yield* clientOf(keeper)
  return yield* Effect.forEach(
    yield* textsOfKey(keeper, typedKey),
    (actor) => Effect.map(_backlog({ actor }), (size): Backlog => ({ ...keeper, actor, size })),
  )
})

const purgeAt = Effect.fnUntraced(function* ({ actor, size, ...keeper }: Backlog) {
  const { _purge } = yield* clientOf(keeper)
  for (let total = 0; total <= size + maxGrowth;) {
    const { hasMore, purged } = yield* _purge({ actor })
    total += purged
    if (!hasMore) return total
  }
  return yield* failure("the backlog grows faster than it is deleted; stop whatever calls that actor, and try again")
})

/** Deletes all messages and jobs of one actor for good. Its timers stay. */
export const purge = Effect.fnUntraced(function* (type: string, sender: string, isAgreed: boolean) {
  const { lack, types } = yield* typesOf(type)
  const all = yield* Effect.forEach(types, (keeper) => backlogsOf(keeper, sender))
  const backlogs = all.flat().filter(({ size }) => size > 0)
  if (backlogs.length === 0) {
    if (lack !== undefined) return yield* Effect.fail(lack)
    yield* print({ discarded: 0 }, "no message or job of that actor waits, so nothing was deleted")
    return yield* printError('Write the key of the sender as "synod messages show" prints it, without its type.')
  }
  const size = Number.sumAll(backlogs.map(({ size }) => size))
  if (!isAgreed) return yield* failure(`nothing was deleted: add --yes to delete that actor's backlog of ${size}`)
  const discarded = Number.sumAll(yield* Effect.forEach(backlogs, purgeAt))
  yield* print({ discarded }, `that actor's backlog of ${discarded} is deleted`)
  yield* mentionLetters(types)
  if (lack !== undefined) return yield* failure(`some of it may be left, so purge again later: ${lack.message}`)
})
