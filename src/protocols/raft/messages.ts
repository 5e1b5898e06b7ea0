/**
 * The messages of Raft that are not common to all ordered logs: those of an election (Figure 2, RequestVote). Entries and
 * heartbeats travel in the common messages `Append`, `Heartbeat` and `Confirm`.
 *
 * @module
 */
import { Schema } from "effect"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"

/** The sender stands for election in `term`. */
export const RequestVote = Message.make("RequestVote", {
  term: Schema.Natural,
  /** The term of the candidate's last entry, 0 without one. */
  lastTerm: Schema.Natural,
  /** The end of the candidate's log: the slot after its last entry. */
  end: Slot,
  /** Names this election. A candidate that has lost its disk may stand twice in a term, and old votes must not count. */
  nonce: Schema.Int,
})
export type RequestVote = typeof RequestVote.Type

/** The sender votes for the candidate in `term`. */
export const Vote = Message.make("Vote", {
  term: Schema.Natural,
  /** From the request. */
  nonce: Schema.Int,
})
export type Vote = typeof Vote.Type

/** The sender refuses a candidate or a leader of an earlier term. */
export const Outdated = Message.make("Outdated", {
  /** The term of the sender. */
  term: Schema.Natural,
})
export type Outdated = typeof Outdated.Type
