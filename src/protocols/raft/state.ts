/**
 * The state and the messages of a Raft replica (Figure 2). The log, the commit index (`chosen`) and the snapshot are
 * common to all logs; `ends` in the mode `Leader` is `matchIndex`.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import type { Rejoining } from "../log/ordered/rejoin.ts"
import { fieldsWith } from "../log/ordered/replica.ts"
import type { Leader, OrderedState } from "../log/ordered/state.ts"
import type { Follower, PreCandidate } from "../log/state.ts"

/** The replica stands for election in its current term. */
export const Candidate = Message.make("Candidate", {
  /** Only votes with this nonce count. */
  nonce: Schema.Int,
  /** The members that have voted for it, itself included, in the order of the members. */
  votes: Schema.Array(NodeId),
})
export type Candidate = typeof Candidate.Type

/** The state of a replica. */
export interface RaftState extends OrderedState {
  /** The latest term that the replica has seen. It starts at 0 and never decreases. Durable. */
  readonly term: number
  /** The candidate that got this replica's vote in `term`. Durable, and written together with the term. */
  readonly votedFor: NodeId | null
  /** Whether the disk holds every vote and every entry that still counts. False while the replica recovers from a lost disk. Durable. */
  readonly whole: boolean
  readonly mode: Follower | PreCandidate | Candidate | Leader | Rejoining
}

/** The fields that Raft adds to those of every ordered log. */
export const ownFields: { readonly votedFor: Schema.Codec<NodeId | null, unknown> } = {
  votedFor: Schema.NullOr(NodeId),
}

/** The Schema of each part of the state. */
export const fields: { readonly [K in keyof RaftState]: Schema.Codec<RaftState[K], unknown> } = {
  term: Schema.Natural,
  ...ownFields,
  ...fieldsWith([Candidate]),
}

// ---------------------------------------------------------------------------------------------------------------------
// The messages of Raft that are not common to all ordered logs: those of an election (Figure 2, RequestVote). Entries and
// heartbeats travel in the common messages `Append`, `Heartbeat` and `Confirm`.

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
