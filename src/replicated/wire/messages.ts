/**
 * The messages between clients and replicas, on any transport. Each request has a number that is unique on its
 * connection, and all responses to it carry that number.
 *
 * @module
 */
import { Schema } from "effect"
import { CheckedJson } from "../../model/Json.ts"
import { NodeId } from "../../model/NodeId.ts"
import * as Message from "../../role/Message.ts"
import { Caller, Exit, Guest } from "./calls.ts"
import { Part } from "./live.ts"
import { Moved } from "./ownership.ts"
import type { Attested, Relay, Submit } from "./signed.ts"
import { Status } from "./Status.ts"
import { type Outdated, Topics } from "./watches.ts"

export { Exit, Status }

const Count: Schema.Natural = Schema.Natural
/** Optional fields, which older programs neither send nor read. */
const added = { count: Schema.optional(Count), flag: Schema.optional(Schema.Boolean), topics: Schema.optional(Topics) }

/** Opens a session. */
export const Open = Message.make("Open", { id: Count, guest: Schema.optional(Guest) })
export type Open = typeof Open.Type

/**
 * A command. It takes effect once, however often the client sends it. `request` numbers the commands of the session.
 * The client has settled all commands below `settled`: the replicas may forget their answers, and refuse late copies of
 * them. `isFirst` says that no earlier attempt can take effect. Calls with the same `idempotencyKey` take effect once,
 * in whichever sessions they come.
 */
export const Call = Message.make("Call", {
  id: Count,
  session: Schema.String,
  request: Count,
  settled: Count,
  service: Schema.String,
  procedure: Schema.String,
  payload: CheckedJson,
  isFirst: added.flag,
  idempotencyKey: Schema.optional(Schema.String),
  wantsShape: added.flag,
  ...Caller.fields,
})
export type Call = typeof Call.Type

/**
 * A call of a read-only procedure. A `linearizable` query waits until the replica is up to date; a `stale` one is
 * answered at once.
 */
export const Query = Message.make("Query", {
  id: Count,
  service: Schema.String,
  procedure: Schema.String,
  payload: CheckedJson,
  consistency: Schema.Literals(["linearizable", "stale"]),
  isLive: added.flag,
  isPushed: added.flag,
  wantsShape: added.flag,
  ...Caller.fields,
})
export type Query = typeof Query.Type

/** Keeps a session from expiring. */
export const KeepAlive = Message.make("KeepAlive", { id: Count, session: Schema.String })
export type KeepAlive = typeof KeepAlive.Type

/** Ends a session. */
export const Close = Message.make("Close", { id: Count, session: Schema.String })
export type Close = typeof Close.Type

/**
 * Asks for the changes of a service from an index on, or only for new ones (`null`). With `topics`, a node sends only
 * the changes about these topics; a node that knows only rules 0 sends all. `epoch` is the epoch of the last change before `from`.
 */
export const Watch = Message.make("Watch", {
  id: Count,
  service: Schema.String,
  from: Schema.NullOr(Count),
  epoch: added.count,
  topics: added.topics,
  /** Asks a node that may lie to sign the changes together with this text (`signed.ts`). */
  nonce: Schema.optional(Schema.String),
  ...Caller.fields,
})
export type Watch = typeof Watch.Type

/** Ends a watch, or a live query (`watches.ts`). */
export const Unwatch = Message.make("Unwatch", { id: Count })
export type Unwatch = typeof Unwatch.Type

/** Asks for the leader. The answer comes as soon as the replica knows a leader other than `other`. */
export const AwaitLeader = Message.make("AwaitLeader", { id: Count, other: Schema.NullOr(NodeId) })
export type AwaitLeader = typeof AwaitLeader.Type

/**
 * Asks for the status of the node. With `afterView`, a node with views answers once it is in a later one. With
 * `onceIdentified`, it answers once it knows its cluster's id. With `isPeer`, it adds what nodes compare. With
 * `withTables`, it adds the sizes of its tables. With `withTraffic`, it adds the calls that it has answered.
 */
export const AskStatus = Message.make("AskStatus", {
  id: Count,
  afterView: added.count,
  onceIdentified: added.flag,
  isPeer: added.flag,
  withTables: added.flag,
  withTraffic: added.flag,
  /** The digest of a peer's catalog. If the node has another, its answer describes the payloads too. */
  catalog: Schema.optional(Schema.Int),
})
export type AskStatus = typeof AskStatus.Type

/** A request of a client. */
export type Request =
  | Open
  | Call
  | Query
  | KeepAlive
  | Close
  | Watch
  | Unwatch
  | AwaitLeader
  | AskStatus
  | Submit
  | Relay

/** The session is open. It expires if it is not used for `timeToLiveMs` of the service's time. */
export const Opened = Message.make("Opened", { id: Count, session: Schema.String, timeToLiveMs: Count })
export type Opened = typeof Opened.Type

/**
 * The outcome of a call or a query; also answers KeepAlive and Close, with null. For a stale query, `ageMs` bounds the
 * age of the answer: it was current at some time within that many milliseconds. `ageMs` is 2^53 - 1 if the replica has
 * not learned the age since it started, and 0 for all other requests.
 */
export const Answered = Message.make("Answered", {
  id: Count,
  exit: Exit,
  ageMs: Count,
  isLive: added.flag,
  isPushed: added.flag,
  /** New answers of live queries (`live.ts`). */
  part: Schema.optional(Part),
  /** The JSON of shapes (`shapes.ts`), by the full names of their procedures. */
  shapes: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  /** The fingerprint of all payloads that the node takes (`shapes.ts`). */
  payloads: Schema.optional(Schema.Int),
})
export type Answered = typeof Answered.Type

/**
 * Tells a watch that it has received all changes below `next`. The last of them belongs to `epoch`. This is the first
 * response to a watch. A watch of some topics receives it again from time to time, so that it knows its position even
 * if only other topics change.
 */
export const Watching = Message.make("Watching", { id: Count, next: Count, epoch: added.count })
export type Watching = typeof Watching.Type

/** Sends a watch the changes of one call that concern it, with their index and epoch. */
export const Changed = Message.make("Changed", {
  id: Count,
  index: Count,
  epoch: added.count,
  changes: Schema.Array(CheckedJson),
})
export type Changed = typeof Changed.Type

/**
 * Ends a watch. Either the replica no longer keeps the changes below `first`; or, with `isVoid`, this cluster never had
 * the changes before the requested ones, as after a restore. After reading the state, a client can continue from
 * `next`.
 */
export const ChangesCompacted = Message.make("ChangesCompacted", {
  id: Count,
  first: Count,
  isVoid: added.flag,
  next: added.count,
  epoch: added.count,
})
export type ChangesCompacted = typeof ChangesCompacted.Type

/** This replica does not lead, and nothing was done. Ask the leader, if it is known. */
export const NotLeader = Message.make("NotLeader", { id: Count, leader: Schema.NullOr(NodeId) })
export type NotLeader = typeof NotLeader.Type

/** Answers AwaitLeader: this node leads, as far as the replica knows. */
export const Leads = Message.make("Leads", { id: Count, leader: NodeId })
export type Leads = typeof Leads.Type

/** The kinds of refusal. The error `Unavailable` of a client describes each. */
export const RefusalCode = Schema.Literals([
  "NoRoom",
  "NoTime",
  "CallerChanged",
  "NodeFull",
  "CannotServe",
  "NoProcedure",
  "Moved",
  "Refused",
])
export type RefusalCode = typeof RefusalCode.Type

/** The code of a refusal that only the client itself sees: the session of a call keeps too many answers. */
export const fullSessionCode = "SessionFull"

/**
 * Nothing was done, for the reason in `why`. This ends a watch. The client tries again, here or at another node, unless
 * `isFinal` says that this would not help.
 */
export const Unavailable = Message.make("Unavailable", {
  id: Count,
  why: Schema.String,
  isFinal: added.flag,
  /** Only this request must wait, so the client asks again shortly, and keeps its node. */
  isPause: added.flag,
  /** The session keeps this refusal, so no other attempt of the call can take effect. */
  isKept: added.flag,
  moved: Schema.optional(Moved),
  /** A `RefusalCode`. It may be any text, so that a client can still read the refusal of a later version. */
  code: Schema.optional(Schema.String),
})
export type Unavailable = typeof Unavailable.Type

/** The request may have taken effect, or may do so later. To find out, send it again in the same session. */
export const Unknown = Message.make("Unknown", {
  id: Count,
  /** Default: the leader has changed. */
  why: Schema.optional(Schema.String),
})
export type Unknown = typeof Unknown.Type

/**
 * The session does not exist, or no longer does. This request was not done, but earlier ones of the session may have
 * been.
 */
export const NoSession = Message.make("NoSession", { id: Count })
export type NoSession = typeof NoSession.Type

/** The kinds of rejection. The error `Rejected` of a client describes each. */
export const RejectionCode = Schema.Literals([
  "NoService",
  "NoProcedure",
  "NotReadOnly",
  "BadPayload",
  "Forbidden",
  "Unsupported",
  "TooLarge",
  "KeyReused",
  "Aborted",
  "Refused",
  "BadRequest",
])
export type RejectionCode = typeof RejectionCode.Type

/**
 * The replica cannot understand the request: it has no such service or procedure, or the payload does not match its
 * Schema. Or the request needs the node's token, or its key belongs to another payload, or its transaction is aborted:
 * then `reason` says so. It is "Refused" if nodes that may lie do not let the request into their log.
 */
export const Invalid = Message.make("Invalid", {
  id: Count,
  problem: Schema.String,
  reason: Schema.optional(Schema.Literals(["Token", "KeyReused", "Aborted", "Refused"])),
  /** A `RejectionCode`. Older clients cannot read a further `reason`, and this may be any text. */
  code: Schema.optional(Schema.String),
  /** The payload has another type than its Schema, and does not merely fail a check. */
  isMistyped: added.flag,
  /** As in `Answered`. */
  payloads: Schema.optional(Schema.Int),
})
export type Invalid = typeof Invalid.Type

/** Refuses a guest. It does not say whether there is such a service. */
export const needsToken = (id: number): Invalid =>
  Invalid({ id, problem: "only open services can be used without the node's token", reason: "Token" })

/** A response of a replica. */
export type Response =
  | Opened
  | Answered
  | Watching
  | Changed
  | Outdated
  | ChangesCompacted
  | NotLeader
  | Leads
  | Unavailable
  | Unknown
  | NoSession
  | Invalid
  | Status
  | Attested
