/**
 * The messages and the state of a node across views.
 *
 * @module
 */
import { Schema } from "effect"
import { Address } from "../../model/Address.ts"
import { Ballot } from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Offer } from "../../model/RowStore.ts"
import { Slot } from "../../model/Slot.ts"
import { View } from "../../model/View.ts"
import * as Message from "../../role/Message.ts"
import type { Fields } from "../../role/Role.ts"
import type { AnyProgram } from "../../role/Step.ts"
import type { Replaceable } from "../log/Engine.ts"
import { Entry } from "../log/Entry.ts"
import { Image } from "../log/Image.ts"
import { Received } from "../log/messages.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The messages by which nodes learn of views and copy the state, and the event that reports a view.

/** A message between the replicas of one view. It keeps the tag of the message inside, for traces and metrics. */
export interface InView extends Message.Any {
  readonly inView: number
  readonly protocol: string
  readonly message: Message.Any
}

export const inView = (protocol: string, message: Schema.Codec<Message.Any, unknown>): Schema.Codec<InView, unknown> =>
  Schema.Struct({ _tag: Schema.String, inView: Schema.Natural, protocol: Schema.Literal(protocol), message })

export const isInView = (message: Message.Any): message is InView => "inView" in message

/** The sender is in this view, and holds all slots below `chosen`. */
export const Announce = Message.make("Announce", {
  view: Schema.Natural,
  chosen: Slot,
  /** Whether the receiver is a member or a learner of that view. */
  isListed: Schema.Boolean,
})
export type Announce = typeof Announce.Type

/** Asks for the decided slots from `first` on, or for the rest of the snapshot that has replaced them. */
export const Fetch = Message.make("Fetch", {
  first: Slot,
  received: Schema.NullOr(Received),
})
export type Fetch = typeof Fetch.Type

/** Decided slots from `first` on. The sender is in `view`, and holds all slots below `chosen`. */
export const FetchedSlots = Message.make("FetchedSlots", {
  view: View,
  chosen: Slot,
  first: Slot,
  entries: Schema.Array(Entry),
  /** The latest leadership in which the sender takes part. Absent until it holds a decided slot of `view`, and in older versions. */
  ballot: Schema.optionalKey(Ballot),
})
export type FetchedSlots = typeof FetchedSlots.Type

/** Parts of the sender's snapshot, from `index` on. */
export const FetchedParts = Message.make("FetchedParts", {
  image: Image,
  index: Schema.Natural,
  parts: Schema.Array(Schema.String),
  offer: Schema.optionalKey(Offer),
})
export type FetchedParts = typeof FetchedParts.Type

/** A founder runs, and has admitted the receiver. */
export const Greeting = Message.make("Greeting", { isAnswer: Schema.Boolean })
export type Greeting = typeof Greeting.Type

/** Asks for a report to the client. The client's own node passes it on to all others of its view. */
export const Poll = Message.make("Poll", { client: Address, nonce: Schema.Natural })
export type Poll = typeof Poll.Type

/** The state of a node. It holds all slots below `chosen` on its disk. */
export const Report = Message.make("Report", {
  nonce: Schema.Natural,
  view: Schema.Natural,
  chosen: Slot,
  disk: Schema.Natural,
  votes: Schema.Boolean,
  /** Older versions do not say. */
  leads: Schema.optionalKey(Schema.Boolean),
  /** The address at which the node runs, by its own settings. */
  address: Schema.String,
  /** How much of a snapshot the node has copied, in percent; `null` unless it is copying one. */
  copied: Schema.NullOr(Schema.Natural),
  /** The names of the protocols that the node can run. Absent if it knows only the common ones. */
  protocols: Schema.optionalKey(Schema.Array(Schema.String)),
})
export type Report = typeof Report.Type

/** This node is in a view, and holds all slots before its start. Emitted after each start, too. */
export const Entered = Message.make("Entered", { view: View })
export type Entered = typeof Entered.Type

/** This member has lost its disk, and has no vote for the rest of the view. It follows `Entered`. */
export const Sidelined = Message.make("Sidelined", {})
export type Sidelined = typeof Sidelined.Type

/** The messages that nodes exchange across views. */
export const between = [Announce, Fetch, FetchedSlots, FetchedParts, Greeting, Poll] as const

// ---------------------------------------------------------------------------------------------------------------------
// The state. All protocols keep their log and their snapshot in the same fields, so the replica of a new view takes
// them over without a copy.

/** The node runs no replica: it is a learner, the view does not list it, it still copies, or its disk is empty. */
export const Standby = Message.make("Standby", {
  /** The other founders that this one has not met yet. */
  unmet: Schema.optionalKey(Schema.Array(NodeId)),
})
export type Standby = typeof Standby.Type

const Copy = Schema.Struct({
  /** The node that was asked; `null` once it has fallen silent. */
  source: Schema.NullOr(NodeId),
  /** The slots that are not installed yet. They follow the complete incoming snapshot, or else the decided slots. */
  log: Log.schema(Entry),
  /** The wait for an answer, in shortest election timeouts. Each timeout doubles it, and each answer shortens it. */
  backoff: Schema.Finite,
  /** Whether an answer has come twice. Then answers are slow rather than lost, and the wait stays long. */
  isSlow: Schema.Boolean,
})
/** Decided slots on their way from another node. */
export type Copy = typeof Copy.Type

/** The fields that a node keeps beside those of its replica. */
export interface Own {
  /** The protocol of view 1; empty before the first start. Durable. */
  readonly firstProtocol: string
  /** The protocols of views that the node has left, apart from the common ones. Their fields stay on the disk. Durable. */
  readonly pastProtocols: ReadonlyArray<string>
  /** The node's view; `null` in view 1, whose members come from the settings. Durable. */
  readonly current: View | null
  /** Tells this disk from all others that the node has had. Durable. */
  readonly disk: number
  readonly copy: Copy | null
  /** The latest messages of views that the node has not reached yet. */
  readonly early: ReadonlyArray<{ readonly from: Address; readonly message: InView }>
}

/** The state of a node. It also holds the fields of every protocol, which only their replicas read. */
export interface State extends Replaceable, Own {}

/** An action of a node. It passes on the messages of any protocol. */
export type Action<A = State> = AnyProgram<A>

/** The own fields of a new node. */
export const initial: Own = { firstProtocol: "", pastProtocols: [], current: null, disk: 0, copy: null, early: [] }

/** The fields that views need on disk before a message leaves. A protocol without rules for a lost disk may not store `whole`. */
export const durable: ReadonlyArray<keyof State> = ["firstProtocol", "pastProtocols", "current", "disk", "whole"]

/** The Schema of each own field, given that of the replicas' messages. */
export const fieldsOf = (message: Schema.Codec<InView, unknown>): Fields => ({
  firstProtocol: Schema.String,
  pastProtocols: Schema.Array(Schema.String),
  current: Schema.NullOr(View),
  disk: Schema.Natural,
  copy: Schema.NullOr(Copy),
  early: Schema.Array(Schema.Struct({ from: Address, message })),
})
