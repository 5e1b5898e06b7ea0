/**
 * What a state machine evaluates, and what it answers. A batch holds the requests of many clients.
 *
 * @module
 */
import { Exit, Schema } from "effect"
import { CheckedJson } from "../../model/Json.ts"
import * as Message from "../../role/Message.ts"
import {
  type Answered,
  fullSessionCode,
  type Invalid,
  type NoSession,
  type Opened,
  type Unavailable,
  type Unknown,
} from "../wire/messages.ts"
import { Ticket } from "../wire/transactions.ts"
import { Key } from "./sessions/IdempotencyCache.ts"
import { Limits } from "./limits.ts"
import * as Provided from "./callers/Provided.ts"
import { Lock } from "./transactions/locks.ts"

/** Opens a session. The nonce keeps its name unpredictable, and different from names in an earlier log. */
export const Open = Message.make("Open", {
  nonce: Schema.String,
  /** The address of the guest whose session it is. */
  guest: Schema.optionalKey(Schema.String),
})
export type Open = typeof Open.Type

/** The key of a call's decoded payload. A symbol keeps it out of every text. */
export const decoded: unique symbol = Symbol("decoded")

/** The payload as the leader decoded it when the call came. Only the first run gets it, since a handler may change it. */
export const takeDecoded = (call: Call): Exit.Exit<unknown> | undefined => {
  const payload = call[decoded]
  if (payload === undefined) return undefined
  call[decoded] = undefined
  return Exit.succeed(payload)
}

/** The key of what a leader needs to name the keys of a call as older versions of Synod do. */
export const naming: unique symbol = Symbol("naming")

/** It holds the keys as the client chose them, so it never leaves the leader. */
export interface Naming {
  /** The name that the key at this index has for a caller with these values. */
  readonly of: (values: Provided.Values, at: number) => string
  /** The caller as the members with such versions would describe it. */
  readonly atOlderMembers: ReadonlyArray<Provided.Values>
}

/** A command in a session. See `Call` in `wire/messages.ts`. */
export interface Call {
  readonly _tag: "Call"
  readonly session: string
  readonly request: number
  readonly settled: number
  readonly service: string
  readonly procedure: string
  readonly payload: Schema.Json
  [decoded]?: unknown
  /** What middleware has provided. Absent if the procedure has none. */
  readonly provided?: Provided.Values | undefined
  /** The owner of its answer, if that is not made of `provided` alone. */
  readonly owner?: string | undefined
  [naming]?: Naming
  /** The keys under which the answer is remembered. The first one that is known decides. */
  readonly keys?: ReadonlyArray<Key> | undefined
  /** The transaction that it belongs to. Then the procedure may also be a read-only one. */
  readonly transaction?: Ticket | undefined
  readonly isLocal?: boolean | undefined
}
export const Call: Message.Message<Omit<Call, typeof decoded | typeof naming>> = Message.make("Call", {
  session: Schema.String,
  request: Schema.Natural,
  settled: Schema.Natural,
  service: Schema.String,
  procedure: Schema.String,
  payload: CheckedJson,
  provided: Schema.optionalKey(Provided.Values),
  owner: Schema.optionalKey(Schema.String),
  keys: Schema.optionalKey(Schema.Array(Key)),
  transaction: Schema.optionalKey(Ticket),
  isLocal: Schema.optionalKey(Schema.Boolean),
})

/** Gives a read a place in the queue for these locks. Only the replica that holds the read back knows its name. */
export const AwaitLocks = Message.make("AwaitLocks", { name: Schema.String, locks: Schema.Array(Lock) })
export type AwaitLocks = typeof AwaitLocks.Type

/** Keeps a session from expiring. */
export const KeepAlive = Message.make("KeepAlive", { session: Schema.String })
export type KeepAlive = typeof KeepAlive.Type

/** Ends a session. */
export const Close = Message.make("Close", { session: Schema.String })
export type Close = typeof Close.Type

export const Configure = Message.make("Configure", { limits: Limits })
export type Configure = typeof Configure.Type

/** An entry. The state machine applies each entry as a whole, and answers it. */
export type Entry = Open | Call | AwaitLocks | KeepAlive | Close | Configure

/** Proposes an id for the cluster. `source` is the checksum of the backup from which it was restored, if any. */
export const Founding = Schema.Struct({ id: Schema.String, source: Schema.NullOr(Schema.String) })
export type Founding = typeof Founding.Type

/**
 * Begins the history of a cluster that was restored from the backup with the checksum `source`. The old cluster may have
 * gone on after that backup. So all sessions end, since their calls may have run there, and every service skips to `index`.
 */
export const Restoration = Schema.Struct({ source: Schema.String, index: Schema.Natural })
export type Restoration = typeof Restoration.Type

/** Names an index of some table in the state of a service. */
export const IndexName = Schema.Tuple([Schema.String, Schema.String])
export type IndexName = typeof IndexName.Type

/** A batch apart from its entries. */
export const Head = Schema.Struct({
  /** The run of the replica that proposed the batch, and the batch's number within that run. */
  origin: Schema.String,
  number: Schema.Natural,
  /** How many valid batches the proposer had applied. */
  seen: Schema.Natural,
  /** The service's time after those, if all members propose. The batch then counts wherever it is placed. */
  seenMs: Schema.optionalKey(Schema.Natural),
  /** The service's time at the proposer, in milliseconds since 1970. */
  nowMs: Schema.Natural,
  /**
   * The proposer's wall clock minus `nowMs`. Absent if they agree, as they usually do, and before
   * `ClusterVersion.withDates`.
   */
  dateOffsetMs: Schema.optionalKey(Schema.Int),
  /** The seed for random numbers: any safe integer. */
  seed: Schema.Int,
  /** The rules for applying the batch. Batches of the first release have none. */
  rules: Schema.optionalKey(Schema.Natural),
  /**
   * Keeps handlers from their node's environment, as `ClusterVersion.sealed` does. Set by replicas that have no host,
   * since they never adopt those rules.
   */
  isSealed: Schema.optionalKey(Schema.Boolean),
  founding: Schema.optionalKey(Founding),
  /** Only the first one for each source counts. */
  restoration: Schema.optionalKey(Restoration),
  /** The unique indexes of the proposer's services; see `UniqueIndexes.ts`. Older versions leave it out. */
  unique: Schema.optionalKey(Schema.Array(IndexName)),
  /** The length of the entries' JSON in UTF-16 units, roughly. */
  length: Schema.Natural,
  /** About the memory that the batch takes, so that only its proposer measures it. Older versions leave it out. */
  bytes: Schema.optionalKey(Schema.Natural),
})
export type Head = typeof Head.Type

/**
 * Entries that are evaluated together. A batch without any is a tick: it advances the service's time, and runs what is
 * due. Up to `ClusterVersion.withCommands`, the log holds the batch itself.
 */
export const Batch = Schema.Struct({
  ...Head.fields,
  entries: Schema.Array(Message.union([Open, Call, AwaitLocks, KeepAlive, Close, Configure])),
})
export type Batch = typeof Batch.Type

/** The answer to an entry. */
export type Answer =
  | Omit<Opened, "id">
  | Omit<Answered, "id">
  | Omit<NoSession, "id">
  | Omit<Unavailable, "id">
  | Omit<Invalid, "id">
  | Omit<Unknown, "id">

export const done: Answer = { _tag: "Answered", exit: { _tag: "Success", value: null }, ageMs: 0 }

export const tooManySessions: Answer = {
  _tag: "Unavailable",
  why: "too many sessions are open; try again when some have ended",
}

const tooManyAnswers = "too many answers of this session are kept; settle some requests, or try again later"

/** A leader's refusal. Where all nodes answer, the refusal must equal that of older versions. */
export const sessionIsFull: Answer = { _tag: "Unavailable", why: tooManyAnswers, isPause: true, code: fullSessionCode }

/** The answers to a call that is not applied, by the reason that its session or its key gives. */
export const refusals: {
  readonly [Reason in "no session" | "too many answers" | "another's" | "reused" | "no room" | "omitted"]: Answer
} = {
  "no session": { _tag: "NoSession" },
  "too many answers": { _tag: "Unavailable", why: tooManyAnswers },
  "another's": {
    _tag: "Unavailable",
    why: "an earlier attempt has taken effect for another caller, so its answer is not shown",
    isFinal: true,
  },
  "reused": {
    _tag: "Invalid",
    problem: "its idempotency key was used with another payload; give each request a key of its own",
    reason: "KeyReused",
  },
  "omitted": {
    _tag: "Invalid",
    problem:
      "an earlier call with its key has been carried out, but that answer was too long for what is left of the room " +
      "for answers that are remembered by key (docs/limits.md#calls-and-sessions): read the state, and return less",
    code: "TooLarge",
  },
  "no room": {
    _tag: "Unavailable",
    why: "the answers that are remembered by their keys fill their room; try again when some are an hour old",
    isFinal: true,
  },
}
