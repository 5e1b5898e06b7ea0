/**
 * A Raft replica: follower, candidate and leader in one role ("In Search of an Understandable Consensus Algorithm", Ongaro and
 * Ousterhout 2014, Figure 2). It is an ordered log with Raft's election.
 *
 * @module
 */
import type { Role } from "../../role/Role.ts"
import type { Changeable } from "../log/Changeable.ts"
import { make } from "../log/ordered/make.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import * as Election from "./election.ts"
import { Candidate, ownFields, type RaftState } from "./state.ts"

/** Raft, with the types of its state and its rules. */
export const typed: Changeable<RaftState, Election.Internal, Election.Rules> = make({
  name: "raft",
  leastToElect: Election.leastToElect,
  round: "term",
  state: { fields: ownFields, initial: { votedFor: null }, durable: ["votedFor"] },
  messages: Election.messages,
  ownModes: [Candidate],
  ownRules: Election.voting,
  unchecked: true,
  rules: Election.oneVotePerTerm,
  stand: Election.stand,
  on: { RequestVote: Election.vote, Outdated: Election.outdated },
  modes: {
    Candidate: { on: { Vote: Election.elected } },
    // A replica without a vote may still learn a later term.
    Rejoining: { on: { Outdated: Election.outdated } },
  },
})

/** A replica. Replicas of the same instance on all members agree on one log. */
export const makeReplica: (options: ReplicaOptions) => Role<RaftState, Election.Internal> = typed.makeReplica
