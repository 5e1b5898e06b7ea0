/**
 * The messages of a view change ("Viewstamped Replication Revisited", Liskov and Cowling 2012, section 4.2). The message
 * StartView is the first `Append` of the new primary. The other messages of the paper are common to all ordered logs.
 *
 * @module
 */
import { Schema } from "effect"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { Entry } from "../log/Entry.ts"
import { Extent } from "../log/ordered/state.ts"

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
