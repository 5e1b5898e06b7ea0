/**
 * The state of a Raft replica (Figure 2, State). The log, the commit index (`chosen`) and the snapshot are common to all
 * logs; `ends` in the mode `Leader` is `matchIndex`.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import * as Message from "../../role/Message.ts"
import { fieldsWith } from "../log/ordered/replica.ts"
import type { Rejoining } from "../log/ordered/rejoin.ts"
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
