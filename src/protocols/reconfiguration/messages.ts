/**
 * The messages by which nodes learn of views and copy the state, and the event that reports a view.
 *
 * @module
 */
import { Schema } from "effect"
import { Address } from "../../model/Address.ts"
import { Ballot } from "../../model/Ballot.ts"
import { Slot } from "../../model/Slot.ts"
import { View } from "../../model/View.ts"
import * as Message from "../../role/Message.ts"
import { Entry } from "../log/Entry.ts"
import { Image } from "../log/Image.ts"
import type { Received } from "../log/messages.ts"

/** A message between the replicas of one view. It keeps the tag of the message inside, for traces and metrics. */
export interface InView extends Message.Any {
  readonly inView: number
  readonly protocol: string
  readonly message: Message.Any
}

/** The Schema of the messages of one protocol, in any view. */
export const inView = (protocol: string, message: Schema.Codec<Message.Any, unknown>): Schema.Codec<InView, unknown> =>
  Schema.Struct({ _tag: Schema.String, inView: Schema.Natural, protocol: Schema.Literal(protocol), message })

/** Whether a message names its view. */
export const isInView = (message: Message.Any): message is InView => "inView" in message

/** The sender is in this view, and holds all slots below `chosen`. */
export interface Announce {
  readonly _tag: "Announce"
  readonly view: number
  readonly chosen: Slot
  /** Whether the receiver is a member or a learner of that view. */
  readonly isListed: boolean
}
export const Announce: Message.Message<Announce> = Message.make("Announce", {
  view: Schema.Natural,
  chosen: Slot,
  isListed: Schema.Boolean,
})

/** Asks for the decided slots from `first` on, or for the rest of the snapshot that has replaced them. */
export interface Fetch {
  readonly _tag: "Fetch"
  readonly first: Slot
  readonly received: Received | null
}
export const Fetch: Message.Message<Fetch> = Message.make("Fetch", {
  first: Slot,
  received: Schema.NullOr(Schema.Struct({ image: Image, length: Schema.Natural })),
})

/** Decided slots from `first` on. The sender is in `view`, and holds all slots below `chosen`. */
export interface FetchedSlots {
  readonly _tag: "FetchedSlots"
  readonly view: View
  readonly chosen: Slot
  readonly first: Slot
  readonly entries: ReadonlyArray<Entry>
  /** The latest leadership in which the sender takes part. Absent until it holds a decided slot of `view`, and in older versions. */
  readonly ballot?: Ballot
}
export const FetchedSlots: Message.Message<FetchedSlots> = Message.make("FetchedSlots", {
  view: View,
  chosen: Slot,
  first: Slot,
  entries: Schema.Array(Entry),
  ballot: Schema.optionalKey(Ballot),
})

/** Parts of the sender's snapshot, from `index` on. */
export interface FetchedParts {
  readonly _tag: "FetchedParts"
  readonly image: Image
  readonly index: number
  readonly parts: ReadonlyArray<string>
}
export const FetchedParts: Message.Message<FetchedParts> = Message.make("FetchedParts", {
  image: Image,
  index: Schema.Natural,
  parts: Schema.Array(Schema.String),
})

/** A founder runs, and has admitted the receiver. */
export interface Greeting {
  readonly _tag: "Greeting"
  readonly isAnswer: boolean
}
export const Greeting: Message.Message<Greeting> = Message.make("Greeting", { isAnswer: Schema.Boolean })

/** Asks for a report to the client. The client's own node passes it on to all others of its view. */
export interface Poll {
  readonly _tag: "Poll"
  readonly client: Address
  readonly nonce: number
}
export const Poll: Message.Message<Poll> = Message.make("Poll", { client: Address, nonce: Schema.Natural })

/** The state of a node. It holds all slots below `chosen` on its disk. */
export interface Report {
  readonly _tag: "Report"
  readonly nonce: number
  readonly view: number
  readonly chosen: Slot
  readonly disk: number
  readonly votes: boolean
  /** The address at which the node runs, by its own settings. */
  readonly address: string
  /** How much of a snapshot the node has copied, in percent; `null` unless it is copying one. */
  readonly copied: number | null
  /** The names of the protocols that the node can run. Absent if it knows only the common ones. */
  readonly protocols?: ReadonlyArray<string>
}
export const Report: Message.Message<Report> = Message.make("Report", {
  nonce: Schema.Natural,
  view: Schema.Natural,
  chosen: Slot,
  disk: Schema.Natural,
  votes: Schema.Boolean,
  address: Schema.String,
  copied: Schema.NullOr(Schema.Natural),
  protocols: Schema.optionalKey(Schema.Array(Schema.String)),
})

/** This node is in a view, and holds all slots before its start. Emitted after each start, too. */
export interface Entered {
  readonly _tag: "Entered"
  readonly view: View
}
export const Entered: Message.Message<Entered> = Message.make("Entered", { view: View })

/** This member has lost its disk, and has no vote for the rest of the view. It follows `Entered`. */
export interface Sidelined {
  readonly _tag: "Sidelined"
}
export const Sidelined: Message.Message<Sidelined> = Message.make("Sidelined", {})

/** The messages that nodes exchange across views. */
export type Between = Announce | Fetch | FetchedSlots | FetchedParts | Greeting | Poll

/** The kinds of those messages. */
export const between = [Announce, Fetch, FetchedSlots, FetchedParts, Greeting, Poll] as const
