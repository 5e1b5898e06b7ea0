/**
 * A Raft replica: follower, candidate and leader in one role ("In Search of an Understandable Consensus Algorithm", Ongaro and
 * Ousterhout 2014, Figure 2).
 *
 * @module
 */
import * as Role from "../../role/Role.ts"
import * as Shared from "../log/handlers.ts"
import * as Ordered from "../log/ordered/handlers.ts"
import * as Rejoining from "../log/ordered/rejoin.ts"
import { noMatch } from "../log/ordered/state.ts"
import { isPair } from "../log/pair.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import { Follower, nothing } from "../log/state.ts"
import * as Election from "./election.ts"
import { Outdated, RequestVote, Vote } from "./messages.ts"
import { rulesOf } from "./rules.ts"
import { fields, type RaftState } from "./state.ts"

const received = [
  ...Shared.received,
  ...Ordered.received,
  ...Rejoining.received,
  RequestVote,
  Vote,
  Outdated,
] as const
const sent = [...received, ...Shared.answers] as const

/** A replica. Replicas of the same instance on all members agree on one log. */
export const makeReplica = (options: ReplicaOptions): Role.Role<RaftState, Election.Internal> => {
  const rules = rulesOf(options)
  const shared = Shared.handlersOf(rules)
  const ordered = Ordered.handlersOf(rules)
  const rejoining = Rejoining.handlersOf(rules)
  return Role.make("Raft", {
    receives: received,
    sends: sent,
    emits: Shared.emitted,
    timers: [...Shared.timers, "Rejoin"],
    state: fields,
    durable: ["term", "votedFor", "whole", ...Shared.durable],
    lazy: Shared.lazy,
    unchecked: true,
    initial: () => ({
      term: 0,
      votedFor: null,
      whole: true,
      ...nothing,
      ...noMatch,
      mode: Follower({ leader: null }),
    }),
    onStart: (state, situation) => Rejoining.start(state, situation, rules),
    on: {
      ...shared.on,
      ...ordered.on,
      ...rejoining.on,
      RequestVote: (state, message, situation) => Election.vote(state, message, situation, rules),
      Vote: Role.ignore,
      Outdated: (state, message, situation) => Election.outdated(state, message, situation, rules),
    },
    onTimer: { ...shared.onTimer, Rejoin: Role.ignore },
    modes: {
      Rejoining: {
        on: {
          ...rejoining.onOfRejoining,
          RequestVote: (state, message, situation) =>
            isPair(situation, rules) ? Election.vote(state, message, situation, rules) : Role.ignore(state),
        },
        onTimer: rejoining.onTimerOfRejoining,
      },
      PreCandidate: { on: shared.onOfPreCandidate },
      Candidate: { on: { Vote: (state, message, situation) => Election.elected(state, message, situation, rules) } },
      Leader: {
        on: { ...shared.onOfLeader, ...ordered.onOfLeader },
        onTimer: { Heartbeat: ordered.beat },
        onDrained: ordered.replicate,
      },
    },
  })
}
