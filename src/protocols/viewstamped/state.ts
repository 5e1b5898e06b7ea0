/**
 * The state and the messages of Viewstamped Replication. The log and its commit number (`chosen`) are common to all logs.
 *
 * Every entry carries the view in which it was proposed. View and slot together are its viewstamp ("Viewstamped Replication",
 * Oki and Liskov 1988, section 3).
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { Entry } from "../log/Entry.ts"
import type { Rejoining } from "../log/ordered/rejoin.ts"
import { fieldsWith } from "../log/ordered/replica.ts"
import { Extent, type Leader, type OrderedState } from "../log/ordered/state.ts"
import type { Follower, PreCandidate } from "../log/state.ts"

/** The replica has entered a view that has not begun yet. */
export const Changing = Message.make("Changing", {
  /** At the primary of the view: only reports with this nonce count. Elsewhere `null`. */
  nonce: Schema.NullOr(Schema.Int),
  /** At the primary of the view: where the logs of other members end. */
  reports: Schema.Array(Schema.Struct({ node: NodeId, extent: Extent })),
})
export type Changing = typeof Changing.Type

/** The state of a replica. */
export interface ViewstampedState extends OrderedState {
  /** The latest view in which the replica takes part. It never decreases. Durable. */
  readonly view: number
  /** Whether the disk holds every entry that still counts. False while the replica recovers from a lost disk. Durable. */
  readonly whole: boolean
  readonly mode: Follower | PreCandidate | Changing | Leader | Rejoining
}

/** The Schema of each part of the state. */
export const fields: {
  readonly [K in keyof ViewstampedState]: Schema.Codec<ViewstampedState[K], unknown>
} = {
  view: Schema.Natural,
  ...fieldsWith([Changing]),
}

// ---------------------------------------------------------------------------------------------------------------------
// The messages of a view change ("Viewstamped Replication Revisited", Liskov and Cowling 2012, section 4.2). The message
// StartView is the first `Append` of the new primary. The other messages of the paper are common to all ordered logs.

/** The sender takes part in `view`, and in no earlier one any more. */
export const StartViewChange = Message.make("StartViewChange", {
  view: Schema.Natural,
  /** Not `null` if the sender is the primary of `view` and asks for reports. */
  nonce: Schema.NullOr(Schema.Int),
})
export type StartViewChange = typeof StartViewChange.Type

/** A report to the primary of `view`. The extent is the viewstamp at which the sender's log ends. */
export const DoViewChange = Message.make("DoViewChange", {
  view: Schema.Natural,
  /** From the primary's `StartViewChange`. */
  nonce: Schema.Int,
  extent: Extent,
})
export type DoViewChange = typeof DoViewChange.Type

/** The primary of `view` asks the member with the latest log for its entries from `first` on. */
export const GetState = Message.make("GetState", {
  view: Schema.Natural,
  /** Where that log ends, as the member has reported. */
  extent: Extent,
  first: Slot,
})
export type GetState = typeof GetState.Type

/** The entries from `first` on, as many as one message holds. */
export const NewState = Message.make("NewState", { view: Schema.Natural, first: Slot, entries: Schema.Array(Entry) })
export type NewState = typeof NewState.Type
