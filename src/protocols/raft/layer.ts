/**
 * Raft on a node, behind the `ReplicatedLog` interface.
 *
 * @module
 */
import type { Role } from "../../role/Role.ts"
import type { Changeable } from "../log/Changeable.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import { make } from "../log/ordered/make.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import * as Election from "./election.ts"
import type { Internal, Rules } from "./election.ts"
import { Candidate, ownFields, type RaftState } from "./state.ts"

// ---------------------------------------------------------------------------------------------------------------------
// A Raft replica: follower, candidate and leader in one role ("In Search of an Understandable Consensus Algorithm", Ongaro and
// Ousterhout 2014, Figure 2). It is an ordered log with Raft's election.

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

// ---------------------------------------------------------------------------------------------------------------------
// Raft on a node, behind the `ReplicatedLog` interface.

export type { Options, Refused } from "../log/layer.ts"

/** Raft as a value, for programs that take the protocol as a parameter. */
export const raft: LogProtocol = typed

/** A protocol that differs from Raft in some rules or handlers. */
export const variant: Changeable<RaftState, Internal, Rules>["variant"] = typed.variant

/** A node of Raft as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol["layer"] = raft.layer
