/**
 * The messages with which a leader fills the logs of its followers in order.
 *
 * @module
 */
import { Schema } from "effect"
import { Ballot } from "../../../model/Ballot.ts"
import { Slot } from "../../../model/Slot.ts"
import * as Message from "../../../role/Message.ts"
import { Entry } from "../Entry.ts"

/** The leader of `ballot` holds these entries from slot `first` on. It knows that all slots below `chosen` are chosen. */
export const Append = Message.make("Append", {
  ballot: Ballot,
  first: Slot,
  /** The round of the entry before `first`. 0 if the leader does not hold that entry any more. */
  round: Schema.Natural,
  entries: Schema.Array(Entry),
  chosen: Slot,
  /** The end of the leader's log, if the entries stop short of it. Nodes of earlier releases neither send nor read it. */
  end: Schema.optionalKey(Slot),
})
export type Append = typeof Append.Type

/** The sender's log is the same as that of the leader of `ballot` in all slots below `end`. */
export const Appended = Message.make("Appended", { ballot: Ballot, end: Slot })
export type Appended = typeof Appended.Type
