/**
 * The procedures with which workers take the jobs of a type of actor, and report on them.
 *
 * @module
 */
import { Option, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { violated } from "../../internal/invariant.ts"
import { partAt } from "../../model/storable/Storable.ts"
import { Cursor } from "../../model/Table.ts"
import { FailsFast, NeedsToken, OwnerOf, ReadOnly } from "../../replicated/machine/service/annotations.ts"
import { BucketOf } from "../../replicated/machine/service/Placement.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import type { Contract } from "../contract.ts"
import { EntryKey } from "../Outbox.ts"
import { Ending, History } from "./Progress.ts"

/** What the jobs of one name need from workers, in one type and one partition. */
export const Demand = Schema.Struct({
  isReady: Schema.Boolean,
  /** The `aloneMs` of the next suspect, if one is ready. */
  suspectMs: Schema.NullOr(Schema.Natural),
  /** Whether that is a prime suspect. */
  isPrime: Schema.Boolean,
  running: Schema.Natural,
  /** The fewest running attempts of an actor that has a job ready. */
  leastRunning: Schema.Natural,
  /** The node on which the latest of those attempts runs. The other nodes take none. */
  node: Schema.NullOr(Schema.String),
  /** How much longer than usual the lease of that attempt lasts. */
  extensionMs: Schema.optionalKey(Schema.Natural),
  /** The most losses of a job that has not finished an attempt since its latest loss. */
  losses: Schema.Natural,
  /** The date at which the first pause ends. */
  pausedUntilMs: Schema.NullOr(Schema.Finite),
})
export type Demand = typeof Demand.Type

const Held = Schema.Struct({
  entry: EntryKey,
  id: Schema.String,
  ticket: Schema.String,
  /** The `Call.restoreIndex` at its claim. */
  restoreIndex: Schema.optionalKey(Schema.Natural),
})
/** Names an attempt. */
export type Held = typeof Held.Type

/** Where a worker stands in the round of origins, and whether that has the next turn. */
export const OriginTurn = Schema.Struct({ after: Schema.String, isNext: Schema.Boolean })
export type OriginTurn = typeof OriginTurn.Type

export const Claim = Schema.Struct({
  job: Schema.String,
  /** The most jobs to take, and the most that may run afterwards. */
  count: Schema.Natural,
  concurrency: Schema.Natural,
  /** Whether to take a suspect, and whether that will have its process to itself. */
  wants: Schema.Literals(["ready", "suspect", "suspect alone"]),
  /** Whether to pass over the actors whose next job was lost. */
  skipsLost: Schema.optionalKey(Schema.Boolean),
  /** The actor that has had the last turn. */
  after: Schema.String,
  origins: Schema.optionalKey(OriginTurn),
  /** The worker's attempts that have ended, but whose reports wait for a lock. They take no room, and their actors get no turn. */
  ended: Schema.optionalKey(Schema.Array(Held)),
  /** The worker's node, if other nodes are to take no jobs meanwhile. */
  node: Schema.NullOr(Schema.String),
})
export type Claim = typeof Claim.Type

/** A job under a new lease. */
export const Claimed = Schema.Struct({
  held: Held,
  attempt: Schema.Natural,
  /** Its JSON, or only the length of that if it is long. */
  payload: Schema.Union([Schema.String, Schema.Natural]),
  /** See `Entry`. */
  version: Schema.optionalKey(Schema.Natural),
  history: Schema.NullOr(History),
  /** Whether another job waits in its lane. */
  hasNext: Schema.Boolean,
  /** See `Waiting.ts`. */
  hasWaited: Schema.optionalKey(Schema.Literal(true)),
  workId: Schema.optionalKey(Schema.String),
  cancellation: Schema.optionalKey(Ending),
  /** How much longer than usual its lease lasts. */
  extensionMs: Schema.optionalKey(Schema.Natural),
  /** Only a suspect has it: how long it needs its process to itself, and an age above that of its last loss. */
  suspect: Schema.optionalKey(Schema.Struct({ aloneMs: Schema.Natural, ageMs: Schema.Natural })),
})
export type Claimed = typeof Claimed.Type

/** Whether an attempt may go on, and how much longer than usual its lease now lasts. */
const Renewal = Schema.Struct({ mayGoOn: Schema.Boolean, extensionMs: Schema.optionalKey(Schema.Natural) })

/** How an attempt has ended. */
export const Outcome = Schema.Union([
  Schema.TaggedStruct("Ended", { ending: Ending }),
  Schema.TaggedStruct("Failed", { error: Schema.String, pauseMs: Schema.Natural, history: History }),
  /** It was told to stop, or its worker stops. */
  Schema.TaggedStruct("Interrupted", {}),
  /** It has only waited, and gives up its place. See `Waiting.ts`. */
  Schema.TaggedStruct("Waits", { pauseMs: Schema.Natural }),
  /** It has called `exit`, and was stopped in place of its process. */
  Schema.TaggedStruct("Exited", {}),
  /** It has not begun, so it does not count. With a `fault`, the worker cannot read the job. */
  Schema.TaggedStruct("Declined", { fault: Schema.NullOr(Schema.String) }),
])
export type Outcome = typeof Outcome.Type

/** These concern the partition that they reach. */
const OfPartition = RpcGroup.make(
  Rpc.make("_demand", { payload: { job: Schema.String }, success: Demand }).annotate(ReadOnly, true)
    .annotate(FailsFast, true),
  Rpc.make("_claim", {
    payload: Claim,
    success: Schema.Struct({
      jobs: Schema.Array(Claimed),
      after: Schema.String,
      origins: Schema.optionalKey(OriginTurn),
      demand: Demand,
    }),
  }).annotate(OwnerOf, (claim) => String(partAt(claim, ["job"]))).annotate(FailsFast, true),
  // These two serve `legacy.ts`.
  Rpc.make("_adopt", {
    payload: { job: Schema.String, after: Schema.NullOr(Cursor) },
    success: Schema.NullOr(Cursor),
  }),
  Rpc.make("_isRunning", { payload: { entry: EntryKey, id: Schema.String }, success: Schema.Boolean })
    .annotate(ReadOnly, true),
)

/** A slow report must hold up no renewal, and no report of another actor. */
const ownerOf: OwnerOf = (payload) => {
  const entry = partAt(payload, ["entry"])
  return Array.isArray(entry) ? String(entry[0]) : violated("a call about a job does not name its entry")
}

/** These follow the job's actor, which may move while the job runs. All are safe to repeat. */
const OfJob = RpcGroup.make(
  // A piece of a long payload; null unless the attempt may go on.
  Rpc.make("_payload", { payload: { ...Held.fields, from: Schema.Natural }, success: Schema.NullOr(Schema.String) })
    .annotate(ReadOnly, true),
  // Answers whether the attempt may go on.
  Rpc.make("_holds", { payload: Held, success: Schema.Boolean }).annotate(ReadOnly, true),
  Rpc.make("_renew", { payload: { ...Held.fields, isAlone: Schema.Boolean }, success: Renewal }),
  // Stores the id of the job's work elsewhere. Answers whether the attempt may go on.
  Rpc.make("_identify", { payload: { ...Held.fields, workId: Schema.String }, success: Schema.Boolean }),
  // Answers whether the attempt still had its lease.
  Rpc.make("_report", { payload: { ...Held.fields, outcome: Outcome }, success: Schema.Boolean }),
  // Ends a job without a ticket, as tests and the workers of older versions do.
  Rpc.make("_finish", { payload: { entry: EntryKey, id: Schema.String, ...Ending.fields } }),
).annotateRpcs(OwnerOf, ownerOf)

export type Procedures = RpcGroup.Rpcs<typeof OfPartition> | RpcGroup.Rpcs<typeof OfJob>

const senderIn = Schema.decodeUnknownOption(
  Schema.Struct({ entry: Schema.TupleWithRest(Schema.Tuple([Schema.fromJsonString(Schema.Any)]), [Schema.Unknown]) }),
)

export const proceduresOf = ({ bucketOf }: Contract): RpcGroup.RpcGroup<Procedures> => {
  const ofSender: BucketOf = (payload) => bucketOf(Option.getOrUndefined(senderIn(payload))?.entry[0])
  return OfPartition.merge(OfJob.annotateRpcs(BucketOf, ofSender)).annotateRpcs(NeedsToken, true)
}

/** The jobs of a type of actor, as a worker reaches them. */
export type Source = ReplicatedService.Contract<Procedures>

export const sourceOf = (actor: Contract): Source =>
  ReplicatedService.contract(actor.name, { rpcs: proceduresOf(actor) })
