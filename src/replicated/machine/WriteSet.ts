/**
 * What a batch has changed. A replica installs it without any code of its services.
 *
 * @module
 */
import { Schema } from "effect"
import { CheckedJson } from "../../model/Json.ts"
import { Exit } from "../wire/calls.ts"
import { Head } from "./Batch.ts"
import { Due } from "./due/DueWork.ts"
import { Key } from "./sessions/IdempotencyCache.ts"
import { Limits } from "./limits.ts"
import { Move } from "./stored/moves.ts"
import { Patch } from "./stored/Patch.ts"
import { TransactionWrite } from "./transactions/TransactionRecords.ts"

const session = Schema.String

/** Each call has several, and the checks of `Schema.Natural` would take a thirtieth of a follower's time. */
const count = Schema.Number

/** A change to what replicas keep for their clients. */
export const ClientWrite = Schema.Union([
  Schema.TaggedStruct("Kept", {
    session,
    request: count,
    exit: Exit,
    length: count,
    owner: Schema.optionalKey(Schema.String),
  }),
  Schema.TaggedStruct("Used", { session, settled: count }),
  Schema.TaggedStruct("Opened", { session, guest: Schema.optionalKey(Schema.String) }),
  Schema.TaggedStruct("Closed", { session }),
  Schema.TaggedStruct("Remembered", { key: Key, exit: Exit, length: Schema.Natural }),
  Schema.TaggedStruct("Configured", { limits: Limits }),
])
export type ClientWrite = typeof ClientWrite.Type

/** What has changed in a service. */
export const ServiceWrite = Schema.Struct({
  service: Schema.String,
  /** They come before the patch. */
  moves: Schema.optionalKey(Schema.Array(Move)),
  patch: Schema.optionalKey(Patch),
  migrations: Schema.optionalKey(Schema.Array(Schema.String)),
  due: Schema.optionalKey(Due),
})
export type ServiceWrite = typeof ServiceWrite.Type

/** The changes of one call for watches, and the topics of each, as far as they are known. */
export const Publication = Schema.Struct({
  service: Schema.String,
  changes: Schema.Array(CheckedJson),
  topics: Schema.Array(Schema.Array(Schema.String)),
})
export type Publication = typeof Publication.Type

/** A run that was long enough to cost its node the leadership. It spares the next leader from finding that out again. */
export const LongRun = Schema.Struct({
  procedure: Schema.String,
  actor: Schema.String,
  sender: Schema.optionalKey(Schema.String),
  isDue: Schema.optionalKey(Schema.Boolean),
  /** When its row was due, if it has overrun. */
  cohort: Schema.optionalKey(Schema.Finite),
  isRetry: Schema.optionalKey(Schema.Boolean),
  ms: Schema.Natural,
  /** Present if it has exceeded its time limit; see `replica/turns/Overruns.ts`. */
  culprit: Schema.optionalKey(Schema.String),
  /** Names it in the same way, if it has used up a shorter limit that it had because of others. */
  bystander: Schema.optionalKey(Schema.String),
  /** Whether it would have ended its node; see `replica/turns/LostRuns.ts`. */
  isFatal: Schema.optionalKey(Schema.Boolean),
  /** Present if it was stopped only for a look at the heap: the time for its next try. */
  nextTryMs: Schema.optionalKey(Schema.Natural),
  /** Names its due row, if that was skipped; see `replica/turns/FutileRuns.ts`. */
  skipped: Schema.optionalKey(Schema.String),
})
export type LongRun = typeof LongRun.Type

/** Whether a run has ended by itself. */
export const hasEnded = ({ bystander, culprit, nextTryMs }: LongRun): boolean =>
  culprit === undefined && bystander === undefined && nextTryMs === undefined

/** The result of a batch. */
export const WriteSet = Schema.Struct({
  head: Head,
  /** How many entries the batch had, and how many due rows it has handled. */
  entries: Schema.Natural,
  dueRows: Schema.Natural,
  /** See `MachineState.ordinal`. */
  ordinal: Schema.Natural,
  clients: Schema.Array(ClientWrite),
  transactions: Schema.Array(TransactionWrite),
  services: Schema.Array(ServiceWrite),
  published: Schema.Array(Publication),
  /** Asks other leaders to wait so long for the next batch of this proposer; see `replica/writeSets/TimeLimits.ts`. */
  holdMs: Schema.optionalKey(Schema.Natural),
  /** The run that this hold is for, and one that is over. They change no state, so older versions may pass over them. */
  holdFor: Schema.optionalKey(LongRun),
  longRun: Schema.optionalKey(LongRun),
})
export type WriteSet = typeof WriteSet.Type
