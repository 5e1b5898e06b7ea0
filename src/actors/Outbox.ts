/**
 * What the actors of one type have sent, set or enqueued, and what has not taken effect yet.
 *
 * Entries that must keep their order share a lane, and only the first of a lane is due. An entry leaves in the write set of
 * its handler, so it takes effect exactly once.
 *
 * @module
 */
import { Number, Option, Schema } from "effect"
import { invariant, violated } from "../internal/invariant.ts"
import * as Table from "../model/Table.ts"
import { open, typed } from "../model/table/opening.ts"
import { nameOfActor, shortened } from "../replicated/machine/run/Runnable.ts"
import { lossOf, placeOf, Progress, turnOf, turnOfOrigin } from "./jobs/Progress.ts"
import { keptError } from "./keptError.ts"
import * as limits from "./limits.ts"
import type { Now } from "./Now.ts"

/**
 * A `scheduled` message joins its lane at its date. A `failed` entry has left its lane with an error, and waits for an
 * operator.
 */
export const Kind = Schema.Literals(["message", "scheduled", "timer", "job", "failed"])
export type Kind = typeof Kind.Type

/** How often the handler of an entry has failed, died or was stopped, and the latest reason. */
export const Fault = Schema.Struct({
  attempts: Schema.Natural,
  error: Schema.String,
  /** Whether its latest run was stopped. */
  wasStopped: Schema.optionalKey(Schema.Literal(true)),
  /** Whether its latest run found no room for what it sent. */
  lackedRoom: Schema.optionalKey(Schema.Literal(true)),
  /** The time for its next try: none if it ends processes, short after it has used up its limit, and full if an operator has asked. */
  allowance: Schema.optionalKey(Schema.Literals(["none", "short", "full"])),
})
export type Fault = typeof Fault.Type

/** The stored form of a message, a timer or a job. `variantOf` tells them apart. */
export const Entry = Schema.Struct({
  /** The key of its sender, as JSON. */
  actor: Schema.String,
  kind: Kind,
  /** The receiver of a message, the name of a timer, or the order key of a job. */
  lane: Schema.String,
  /** Rises within a lane. It follows the time, so an id that an operator has seen never names a later entry. */
  number: Schema.Natural,
  service: Schema.String,
  /** For a job, its name. */
  procedure: Schema.String,
  /** JSON, which only its receiver decodes. So an entry outlasts a version that cannot read it. */
  payload: Schema.String,
  /** Stands for the migrations that its payload had when it was made, if any. See `PayloadMigrations.ts`. */
  version: Schema.optionalKey(Schema.Natural),
  /** What middleware had provided to the sender, as JSON. */
  provided: Schema.optionalKey(Schema.String),
  /** How many messages have led to this one, without a rest. */
  hops: Schema.Natural,
  /** How many messages in a row, up to this one, have gone into a full lane. Only long chains count them. */
  overfills: Schema.optionalKey(Schema.Natural),
  /** The bucket of its receiver, if it has come from another partition. Otherwise it belongs to that of its sender. */
  bucket: Schema.optionalKey(Schema.Natural),
  /** Only a job has one. */
  id: Schema.optionalKey(Schema.String),
  /** Whether the version that enqueued a job takes its result. Another one may lead when it ends. */
  isAwaited: Schema.optionalKey(Schema.Boolean),
  /** The name by which its actor can cancel a job. */
  name: Schema.optionalKey(Schema.String),
  /** How far a job has come, from when it is first due. */
  progress: Schema.optionalKey(Progress),
  /** When it is due by the service's time, or by the date. */
  dueMs: Schema.NullOr(Schema.Finite),
  dateMs: Schema.NullOr(Schema.Finite),
  everyMs: Schema.optionalKey(Schema.Finite),
  /** A repeating timer was moved from one of its regular dates. See `grid.ts`. */
  moved: Schema.optionalKey(Schema.Struct({ fromMs: Schema.Finite, toMs: Schema.Finite })),
  fault: Schema.optionalKey(Fault),
  /** The latest pause of a message that has found its channel full. */
  pauseMs: Schema.optionalKey(Schema.Natural),
  /** Whether a failed entry comes from a timer. Then it goes when its actor is deleted. */
  wasTimer: Schema.optionalKey(Schema.Literal(true)),
  /** The actor whose call or timer has begun its chain. Default: its sender. */
  origin: Schema.optionalKey(Schema.String),
  /** Names the timers that one fan-out has set. They pass it on to what they send. It replaces the origin for turns, but not for room. */
  crowd: Schema.optionalKey(Schema.String),
  /** Present if it is charged to its accounts: see `Room.ts`. */
  tier: Schema.optionalKey(Schema.String),
})
export type Entry = typeof Entry.Type

/** A job in its lane. */
export type Job = Entry & { readonly kind: "job"; readonly id: string }

/** A timer. It has no lane to wait in. */
export type Timer = Entry & { readonly kind: "timer"; readonly dateMs: number }

/** An entry that is set aside for an operator. It is never due. */
type Failed = Entry & { readonly kind: "failed"; readonly fault: Fault }

/** What an entry is. A timer that has failed is a `FailedMessage`. */
export type Variant =
  | { readonly _tag: "Message"; readonly entry: Entry }
  | { readonly _tag: "Scheduled"; readonly entry: Entry }
  | { readonly _tag: "Timer"; readonly entry: Timer }
  | { readonly _tag: "Job"; readonly entry: Job }
  | { readonly _tag: "FailedMessage"; readonly entry: Failed }
  | { readonly _tag: "FailedJob"; readonly entry: Failed }

/** Whether an entry is a job, in its lane or set aside. The stored kind "failed" does not say that, so the id must. */
export const isOfJob = ({ id }: Draft): boolean => id !== undefined

export const isJob = (entry: Entry): entry is Job => entry.kind === "job" && isOfJob(entry)

const isTimer = (entry: Entry): entry is Timer => entry.kind === "timer" && entry.dateMs !== null

const isFailed = (entry: Entry): entry is Failed => entry.kind === "failed" && entry.fault !== undefined

/** Throws if the fields of an entry do not fit its kind. */
export const variantOf = (entry: Entry): Variant => {
  const { dateMs, kind } = entry
  if (isFailed(entry)) return { _tag: isOfJob(entry) ? "FailedJob" : "FailedMessage", entry }
  if (isJob(entry)) return { _tag: "Job", entry }
  if (isOfJob(entry)) return violated(`an entry of the kind "${kind}" has the id of a job`)
  if (isTimer(entry)) return { _tag: "Timer", entry }
  if (kind === "message" && dateMs === null) return { _tag: "Message", entry }
  if (kind === "scheduled" && dateMs !== null) return { _tag: "Scheduled", entry }
  return violated(`an entry does not have the fields of the kind "${kind}"`)
}

/** Identifies an entry. */
export const EntryKey = Schema.Tuple([Schema.String, Schema.String, Schema.String, Schema.Natural])
export type EntryKey = typeof EntryKey.Type

/** An entry that has no place yet. */
export type Draft = Omit<Entry, "number" | "dueMs">

/** The key of an entry. */
export const keyOf = ({ actor, kind, lane, number }: Entry): EntryKey => [actor, kind, lane, number]

/** Timers weigh nothing: each has a name, so they are data like rows, and no queue. */
export const weightOf = ({ actor, fault, kind, lane, name = "", payload, provided = "" }: Draft): number => {
  if (kind === "timer") return 0
  const texts = actor.length + lane.length + name.length + payload.length + provided.length
  return limits.entryWeight + texts + (fault?.error.length ?? 0)
}

/** An entry beyond the common room. */
export type Charged = Draft & { readonly origin: string; readonly tier: string }

const isCharged = (draft: Draft): draft is Charged => draft.tier !== undefined && draft.origin !== undefined

/** The actor at the start of an entry's chain. `type` is that of its sender. */
export const originOf = (type: string, { actor, origin }: Pick<Draft, "actor" | "origin">): string =>
  origin ?? shortened(nameOfActor(type, actor))

/** Whose turn a job takes in the round of origins. Stored rows have it, so an edit needs a new name for their index. */
export const originOfJob = (job: Entry): string => job.crowd ?? originOf(job.service, job)

/** The names of the accounts that an entry is charged to. Stored rows have them, so an edit needs a new name for their index. */
export const accounts = {
  origin: ({ origin }: Charged): string => origin,
  sender: ({ actor }: Charged): string => actor,
  receiver: (charged: Charged): string => isOfJob(charged) ? charged.procedure : receiverOf(charged.lane),
}
export type Account = keyof typeof accounts

/** An index can count rows, but not add up their weights. So it groups them by the nearest power of two. */
export const sizeOf = (weight: number): number => Math.round(Math.log2(weight))

/** An error is added without a check for room, so it must not count. */
export const chargedSizeOf = (draft: Draft): number => sizeOf(weightOf(draft) - (draft.fault?.error.length ?? 0))

const chargeTo = (account: Account) => (entry: Entry) =>
  isCharged(entry) ? [entry.tier, chargedSizeOf(entry), accounts[account](entry)] as const : null

/**
 * The entries of all actors of a type. Most indexes are built in the background after an upgrade, so calls, messages
 * and due work must not need them.
 */
export const Outbox = Table.schema(Entry, {
  key: keyOf,
  indexes: {
    faulty: ({ fault }) => fault === undefined ? null : true,
    received: ({ bucket, service }) => bucket === undefined ? null : service,
    jobStates: ({ procedure, progress }) => progress && placeOf(procedure, progress),
    jobRounds: ({ actor, procedure, progress }) => progress && turnOf(procedure, actor, progress),
    jobOrigins: (job) => job.progress && turnOfOrigin(job.procedure, originOfJob(job), job.progress),
    jobLosses: ({ procedure, progress }) => progress && lossOf(procedure, progress),
    jobIds: ({ id, progress }) => progress && id,
    jobNames: ({ actor, kind, name, procedure }) =>
      name === undefined || kind !== "job" ? null : [actor, procedure, name] as const,
    origin: chargeTo("origin"),
    sender: chargeTo("sender"),
    receiver: chargeTo("receiver"),
  },
  due: ({ dueMs }) => dueMs,
  dueDate: ({ dateMs }) => dateMs,
  weight: weightOf,
  protected: true,
})
export type Outbox = typeof Outbox.Type

const laneOf = ({ actor, kind, lane }: Draft) => ({ prefix: [actor, kind, lane] as const })

/** The least time that an entry waits. Actors that answer each other for ever then leave the cluster nearly idle. */
export const throttleOf = ({ hops }: Pick<Entry, "hops">): number => hops < limits.maxQuickHops ? 0 : limits.throttleMs

/**
 * The hops of an entry that waits by itself. If it has waited as long as a throttled one, it begins a new chain. But while a node
 * is full, the count goes on, so that such a loop comes to rest too.
 */
export const hopsAfter = (waitMs: number, hops: number, { isFull }: Pick<Now, "isFull">): number => {
  if (waitMs < limits.throttleMs) return hops
  return isFull === true ? Math.min(hops, limits.maxHopsWhenFull) : 0
}

/** How many entries are in the lane of this one. */
export const lengthOfLane = (outbox: Outbox, draft: Draft): number => Table.count(outbox, laneOf(draft))

/** Whether the lane of an entry has reached its limit. Scheduled messages have none until they are due. */
export const isLaneFull = (outbox: Outbox, draft: Draft): boolean =>
  draft.kind !== "scheduled" && lengthOfLane(outbox, draft) >= limits.maxLaneLength

/** The last entry in the lane of this one. */
export const lastOf = (outbox: Outbox, draft: Draft): Entry | undefined =>
  Option.getOrUndefined(Table.first(outbox, { ...laneOf(draft), reverse: true }))

/** Whether an entry is the first of its lane. */
export const isFirst = (outbox: Outbox, entry: Entry): boolean =>
  Option.exists(Table.first(outbox, laneOf(entry)), ({ number }) => number === entry.number)

/** Whether another entry waits behind this one. */
export const hasNext = (outbox: Outbox, entry: Entry): boolean =>
  Option.isSome(Table.first(outbox, { ...laneOf(entry), gt: keyOf(entry) }))

/** About when an entry has joined its lane, by the service's time. */
export const joinedMsOf = ({ number }: Entry): number => Math.floor(number / 1000)

/** When to look again at a job that waits for a worker. */
export const recheckMsOf = (entry: Entry, nowMs: number): number =>
  nowMs + Number.clamp(nowMs - joinedMsOf(entry), limits.recheckMs)

/** Whether an index is complete. A read of any other makes its handler wait. */
export const isBuilt = (outbox: Outbox, index: "jobNames" | "jobOrigins" | Account): boolean =>
  open(outbox).isBuilt(index)

/**
 * The outbox for a search among the jobs that have begun. Older versions leave none, so jobs need not wait while those indexes
 * are built after an upgrade. A job that such a version has touched since is missing until it is next due.
 */
export const ofBegunJobs = (outbox: Outbox): Outbox =>
  open(outbox).isBuilt("jobRounds") ? outbox : typed(open(outbox).asIndexedSoFar())

/** Finds the last entry of a lane, but locks only the gap after it. So a running job can renew its lease during a transaction. */
export const lastBeforeGap = (outbox: Outbox, draft: Draft): Entry | undefined => {
  const last = lastOf(Table.unlocked(outbox), draft)
  open(outbox).consulted({ ...laneOf(draft), gt: last && keyOf(last) })
  return last
}

/** Adds an entry at the end of its lane. */
export const append = (outbox: Outbox, draft: Draft, nowMs: number, findLast: typeof lastOf = lastOf): Outbox => {
  const last = findLast(outbox, draft)
  const number = Math.max(last === undefined ? 0 : last.number + 1, 1000 * Math.floor(nowMs))
  const isDue = last === undefined && (draft.kind === "message" || draft.kind === "job")
  return Table.set(outbox, { ...draft, number, dueMs: isDue ? nowMs + throttleOf(draft) : null })
}

/** The due time of the new first entry of a lane. Its wait behind the others counts towards its throttle. */
const dueMsOf = (entry: Entry, { isReplayed, nowMs }: Now): number => {
  const sinceMs = isReplayed ? nowMs : Math.min(joinedMsOf(entry), nowMs)
  return Math.max(nowMs, sinceMs + throttleOf(entry))
}

/** Removes an entry. If it was the first of its lane, the next one becomes due. */
export const remove = (outbox: Outbox, entry: Entry, now: Now): Outbox => {
  const rest = Table.remove(outbox, keyOf(entry))
  if (entry.kind !== "message" && entry.kind !== "job") return rest
  // Only the first of a lane is due. We must not lock it, or a running job would lose its lease. Its end reads the next entry, so it waits for ours.
  if (entry.dueMs === null && !isFirst(now.isReplayed ? outbox : Table.unlocked(outbox), entry)) return rest
  // On disk, a search from the lane's start would read the rows that have just left it.
  const next = Table.first(rest, { ...laneOf(entry), gt: keyOf(entry) })
  if (Option.isNone(next)) return rest
  // An entry of a log of commands keeps its outcome, whatever an older version has stored.
  invariant(now.isReplayed || next.value.dueMs === null, "an entry is due although it is not the first of its lane")
  return Table.set(rest, { ...next.value, dueMs: dueMsOf(next.value, now) })
}

/** Notes that the handler of an entry has failed or died. */
export const withFault = (entry: Entry, error: string): Entry & Required<Pick<Entry, "fault">> => ({
  ...entry,
  fault: { attempts: (entry.fault?.attempts ?? 0) + 1, error: keptError(error) },
})

/** An entry that has failed, as it is kept for an operator. */
export const failed = (entry: Entry, error: string): Draft => {
  const { everyMs: _everyMs, moved: _moved, ...once } = withFault(entry, error)
  return { ...once, kind: "failed", dateMs: null }
}

/** Keeps an entry that has failed. */
export const park = (outbox: Outbox, entry: Entry, error: string, nowMs: number): Outbox =>
  append(outbox, failed(entry, error), nowMs)

/** The lane of the messages for an actor, whose key is JSON. It is also the actor's name for the scheduler. */
export const laneTo: (service: string, key: string) => string = nameOfActor

/** Ends the lane of a message from another partition. Its sender may have lived here before a split, and left a lane behind. */
export const received = " (received)"

/** The name of the actor to which a lane of messages leads. */
export const receiverOf = (lane: string): string => lane.endsWith(received) ? lane.slice(0, -received.length) : lane
