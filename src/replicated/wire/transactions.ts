/**
 * What clients and clusters say about transactions. It travels in calls and queries of a service that replicas answer
 * themselves. A node that knows no transactions refuses that service, and so never runs such a call outside its transaction.
 *
 * @module
 */
import { Schema } from "effect"
import { CheckedJson } from "../../model/CheckedJson.ts"
import * as Edge from "../../runtime/Edge.ts"
import { once } from "../../internal/once.ts"
import { Name } from "./Caller.ts"

/** The name that these requests give as their service. */
export const service = "Synod.Transactions"

/** The calls are `Call` and `Order`. The queries are `Identify`, `List` and `End`. */
export type Procedure = "Call" | "Order" | "Identify" | "List" | "End"

/** The longest that an attempt may last. Old entries depend on it, so only new rules can change it. */
export const mostTimeoutMs = 60_000

/** A cluster. Replicas without a deployed node have an empty name and id. */
export interface Cluster {
  readonly name: string
  readonly id: string
}
export const Cluster: Schema.Codec<Cluster, unknown> = Schema.Struct({ name: Schema.String, id: Name })

/** One attempt of a transaction. */
export interface Attempt {
  /** The same for all attempts. */
  readonly id: string
  /** Counts the attempts from 1. */
  readonly number: number
  /** When the attempt ends at the latest, by the service's time of its home. */
  readonly deadlineMs: number
}
const attemptFields = {
  id: Schema.String.check(Schema.isPattern(/^\w{1,32}$/)),
  number: Schema.Natural,
  deadlineMs: Schema.Natural,
}
export const Attempt: Schema.Codec<Attempt, unknown> = Schema.Struct(attemptFields)

/** Names an attempt among all others. */
export const nameOf = ({ id, number }: Attempt): string => `${id}.${number}`

/** Goes with each call of an attempt. */
export interface Ticket extends Attempt {
  /** The client's date when the first attempt began. The older of two transactions wins a conflict. */
  readonly beganMs: number
  readonly timeoutMs: number
  /** The cluster that decides; `null` if it is the one that gets the call. */
  readonly home: Cluster | null
}
export const Ticket: Schema.Codec<Ticket, unknown> = Schema.Struct({
  ...attemptFields,
  beganMs: Schema.Int,
  timeoutMs: Schema.Natural.check(Schema.isLessThanOrEqualTo(mostTimeoutMs)),
  home: Schema.NullOr(Cluster),
})

/** A call of a procedure within a transaction. It is answered like the procedure. `to` is the id of the cluster. */
export interface Call {
  readonly to: string
  readonly ticket: Ticket
  readonly service: string
  readonly procedure: string
  readonly payload: Schema.Json
}

/** To the home: commits an attempt if it is open, and tells the other clusters that take part. */
export interface Commit {
  readonly _tag: "Commit"
  readonly attempt: Attempt
  readonly others: ReadonlyArray<Cluster>
}

/** To the home: asks about attempts, and aborts those that are marked, if they are open. */
export interface Ask {
  readonly _tag: "Ask"
  readonly attempts: ReadonlyArray<{ readonly attempt: Attempt; readonly aborts: boolean }>
}

/** To any other cluster: the names of attempts that have ended. */
export interface Finish {
  readonly _tag: "Finish"
  readonly committed: ReadonlyArray<string>
  readonly aborted: ReadonlyArray<string>
}

/** To the home: the cluster with this id has finished these attempts. */
export interface Forget {
  readonly _tag: "Forget"
  readonly cluster: string
  readonly names: ReadonlyArray<string>
}

/** A step of two-phase commit. Each is an entry of the log. */
export type Order = Commit | Ask | Finish | Forget
const Names = Schema.Array(Name)
const Order: Schema.Codec<Order, unknown> = Schema.Union([
  Schema.TaggedStruct("Commit", { attempt: Attempt, others: Schema.Array(Cluster) }),
  Schema.TaggedStruct("Ask", { attempts: Schema.Array(Schema.Struct({ attempt: Attempt, aborts: Schema.Boolean })) }),
  Schema.TaggedStruct("Finish", { committed: Names, aborted: Names }),
  Schema.TaggedStruct("Forget", { cluster: Name, names: Names }),
])

/** An order, and the id of the cluster that it is meant for. */
export interface Addressed {
  readonly to: string
  readonly order: Order
}

/** What has become of an attempt, as its home knows it. */
export type Fate = "open" | "committed" | "aborted"

/** Answers an order: how the home found each attempt before it carried out the order, and the service's time. */
export interface Receipt {
  readonly found: ReadonlyArray<Fate>
  readonly nowMs: number
}

/** Answers `Identify`. */
export interface Identified {
  readonly cluster: Cluster
  readonly nowMs: number
  /** Begins the ids of the asker's transactions. No other answer has it. */
  readonly prefix: string
}

/** A transaction of which a cluster keeps a record. */
export interface Listed {
  readonly name: string
  /** "committed" while its home has not told all other clusters. */
  readonly state: "open" | "committed"
  /** The cluster that decides; `null` if it is this one. */
  readonly home: Cluster | null
  /** How long this cluster has had it in this state. */
  readonly ageMs: number
  /** The services in which it holds locks, and the number of those locks. */
  readonly services: ReadonlyArray<string>
  readonly locks: number
  /** The transactions or plain calls behind which its calls wait. */
  readonly waitsFor: ReadonlyArray<string>
  /** The clusters that have not finished it yet. */
  readonly untold: ReadonlyArray<Cluster>
  /** Why its home, or a cluster that has not finished it, cannot be reached; `null` if nothing has failed. */
  readonly problem: string | null
}
const Listed: Schema.Codec<Listed, unknown> = Schema.Struct({
  name: Schema.String,
  state: Schema.Literals(["open", "committed"]),
  home: Schema.NullOr(Cluster),
  ageMs: Schema.Natural,
  services: Schema.Array(Schema.String),
  locks: Schema.Natural,
  waitsFor: Schema.Array(Schema.String),
  untold: Schema.Array(Cluster),
  problem: Schema.NullOr(Schema.String),
})

/** An operator's wish for a transaction. */
export interface End {
  readonly name: string
  readonly outcome: "committed" | "aborted"
}

const edge = <A>(schema: () => Schema.Codec<A, unknown>): () => Edge.JsonEdge<A> => once(() => Edge.make(schema()))

export const call: () => Edge.JsonEdge<Call> = edge(() =>
  Schema.Struct({ to: Name, ticket: Ticket, service: Schema.String, procedure: Schema.String, payload: CheckedJson })
)
export const order: () => Edge.JsonEdge<Order> = edge(() => Order)
export const addressed: () => Edge.JsonEdge<Addressed> = edge(() => Schema.Struct({ to: Name, order: Order }))
export const receipt: () => Edge.JsonEdge<Receipt> = edge(() =>
  Schema.Struct({ found: Schema.Array(Schema.Literals(["open", "committed", "aborted"])), nowMs: Schema.Natural })
)
export const identified: () => Edge.JsonEdge<Identified> = edge(() =>
  Schema.Struct({ cluster: Cluster, nowMs: Schema.Natural, prefix: Name })
)
export const list: () => Edge.JsonEdge<ReadonlyArray<Listed>> = edge(() => Schema.Array(Listed))
export const end: () => Edge.JsonEdge<End> = edge(() =>
  Schema.Struct({ name: Name, outcome: Schema.Literals(["committed", "aborted"]) })
)
