/**
 * What clients and clusters say about transactions. `control.ts` has the requests that carry it.
 *
 * @module
 */
import { Schema } from "effect"
import { once } from "../../internal/memoize.ts"
import { CheckedJson } from "../../model/Json.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import { Name } from "./calls.ts"
import { maxAttemptMs } from "./limits.ts"

/** The log holds an order as a call of this service, which does not exist. */
export const service = "Synod.Transactions"

/** A cluster. Replicas without a deployed node have an empty name and id. */
export const Cluster = Schema.Struct({ name: Schema.String, id: Name })
export type Cluster = typeof Cluster.Type

const attemptFields = {
  /** Shared by all attempts. Whoever knows it can settle them, so only their client and their clusters do. */
  id: Schema.String.check(Schema.isPattern(/^\w{1,32}$/)),
  /** Counts the attempts from 1. */
  number: Schema.Natural,
  /** When the attempt ends at the latest, by the service's time of its home. */
  deadlineMs: Schema.Natural,
}

/** One attempt of a transaction. */
export const Attempt = Schema.Struct(attemptFields)
export type Attempt = typeof Attempt.Type

/** Names an attempt among all others. */
export const nameOf = ({ id, number }: Attempt): string => `${id}.${number}`

/** Why a home has aborted an attempt, as far as its time tells. */
export const causeOfAbort = ({ deadlineMs }: Attempt, nowMs: number): string =>
  nowMs >= deadlineMs
    ? `its time was over; do less in it, or raise the option "timeout"`
    : "it was aborted for an older transaction that needed its locks, by a deploy, or by an operator"

/** Goes with each call of an attempt. */
export const Ticket = Schema.Struct({
  ...attemptFields,
  /** The client's date when the first attempt began. The older of two transactions wins a conflict. */
  beganMs: Schema.Int,
  timeoutMs: Schema.Natural.check(Schema.isLessThanOrEqualTo(maxAttemptMs)),
  /** The cluster that decides; `null` if it is the one that gets the call. */
  home: Schema.NullOr(Cluster),
})
export type Ticket = typeof Ticket.Type

const Call = Schema.Struct({
  to: Name,
  ticket: Ticket,
  service: Schema.String,
  procedure: Schema.String,
  payload: CheckedJson,
})
/** A call of a procedure within a transaction. It is answered like the procedure. `to` is the id of the cluster. */
export type Call = typeof Call.Type

const Names = Schema.Array(Name)

const Commit = Schema.TaggedStruct("Commit", { attempt: Attempt, others: Schema.Array(Cluster) })
/** To the home: commits an attempt if it is open, and tells the other clusters that take part. */
export type Commit = typeof Commit.Type

const Ask = Schema.TaggedStruct("Ask", {
  attempts: Schema.Array(Schema.Struct({ attempt: Attempt, aborts: Schema.Boolean })),
})
/** To the home: asks about attempts, and aborts those that are marked, if they are open. */
export type Ask = typeof Ask.Type

const Finish = Schema.TaggedStruct("Finish", { committed: Names, aborted: Names })
/** To any other cluster: the names of attempts that have ended. */
export type Finish = typeof Finish.Type

const Forget = Schema.TaggedStruct("Forget", {
  cluster: Name,
  names: Names,
  isAbandoned: Schema.optionalKey(Schema.Boolean),
})
/** To the home: the cluster with this id has finished these attempts, or an operator has abandoned it. */
export type Forget = typeof Forget.Type

const Order = Schema.Union([Commit, Ask, Finish, Forget])
/** A step of two-phase commit. Each is an entry of the log. */
export type Order = typeof Order.Type

const Addressed = Schema.Struct({ to: Name, order: Order })
/** An order, and the id of the cluster that it is meant for. */
export type Addressed = typeof Addressed.Type

/** What has become of an attempt, as its home knows it. */
export type Fate = "open" | "committed" | "aborted"

/** Answers an order: how the home found each attempt before it carried out the order, and the service's time. */
export interface Receipt {
  readonly found: ReadonlyArray<Fate>
  readonly nowMs: number
}

const Identified = Schema.Struct({
  cluster: Cluster,
  nowMs: Schema.Natural,
  /** Begins the ids of the client's transactions. No other answer has it, and nobody can guess it. */
  prefix: Name,
})
/** Answers `Identify`. */
export type Identified = typeof Identified.Type

const Listed = Schema.Struct({
  /** Identifies the transaction in all clusters. */
  name: Schema.String,
  /** "committed" while its home has not told all other clusters. */
  state: Schema.Literals(["open", "committed"]),
  /** The cluster that decides; `null` if it is this one. */
  home: Schema.NullOr(Cluster),
  /** How long this cluster has had it in this state. */
  ageMs: Schema.Natural,
  /** The services in which it holds locks, and the number of those locks. */
  services: Schema.Array(Schema.String),
  locks: Schema.Natural,
  /** The transactions or plain calls behind which its calls wait. */
  waitsFor: Schema.Array(Schema.String),
  /** The clusters that have not finished it yet. */
  untold: Schema.Array(Cluster),
  /** Why its home, or a cluster that has not finished it, cannot be reached; `null` if nothing has failed. */
  problem: Schema.NullOr(Schema.String),
})
/** A transaction of which a cluster keeps a record. */
export type Listed = typeof Listed.Type

const End = Schema.Struct({ name: Name, outcome: Schema.Literals(["committed", "aborted"]) })
/** The outcome that an operator gives a transaction. */
export type End = typeof End.Type

const codec = <A>(schema: Schema.Codec<A, unknown>): () => SchemaCodec.JsonCodec<A> =>
  once(() => SchemaCodec.make(schema))

export const call: () => SchemaCodec.JsonCodec<Call> = codec(Call)
export const order: () => SchemaCodec.JsonCodec<Order> = codec(Order)
export const addressed: () => SchemaCodec.JsonCodec<Addressed> = codec(Addressed)
export const receipt: () => SchemaCodec.JsonCodec<Receipt> = codec(
  Schema.Struct({ found: Schema.Array(Schema.Literals(["open", "committed", "aborted"])), nowMs: Schema.Natural }),
)
export const identified: () => SchemaCodec.JsonCodec<Identified> = codec(Identified)
export const list: () => SchemaCodec.JsonCodec<ReadonlyArray<Listed>> = codec(Schema.Array(Listed))
export const end: () => SchemaCodec.JsonCodec<End> = codec(End)
