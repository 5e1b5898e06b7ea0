/**
 * Raft as a value: an ordered log with its election ("In Search of an Understandable Consensus Algorithm", Ongaro and
 * Ousterhout 2014, Figure 2). Follower, candidate and leader are one role.
 *
 * @module
 */
import type { Role } from "../../role/Role.ts"
import type { Changeable } from "../log/Changeable.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import { make } from "../log/ordered/make.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import * as Election from "./election.ts"
import { Candidate, ownFields, type RaftState } from "./state.ts"

/** Raft, with the types of its state and its rules. */
export const typed: Changeable<RaftState, Election.Internal, Election.RaftRules> = make({
  name: "raft",
  leastToElect: Election.leastToElect,
  round: "term",
  state: { fields: ownFields, initial: { votedFor: null }, durable: ["votedFor"] },
  messages: Election.messages,
  ownModes: [Candidate],
  ownRules: Election.voting,
  unchecked: true,
  rules: Election.oneVotePerTerm,
  stand: Election.campaign,
  on: { RequestVote: Election.onRequestVote, Outdated: Election.onOutdated },
  modes: {
    Candidate: { on: { Vote: Election.onVote } },
    // A replica without a vote may still learn a later term.
    Rejoining: { on: { Outdated: Election.onOutdated } },
  },
})

/** A replica. Replicas of the same instance on all members agree on one log. */
export const makeReplica: (options: ReplicaOptions) => Role<RaftState, Election.Internal> = typed.makeReplica

/** Raft as a value, for programs that take the protocol as a parameter. */
export const raft: LogProtocol = typed

/** A protocol that differs from Raft in some rules or handlers. */
export const variant: Changeable<RaftState, Election.Internal, Election.RaftRules>["variant"] = typed.variant

/** A node of Raft as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol["layer"] = raft.layer
