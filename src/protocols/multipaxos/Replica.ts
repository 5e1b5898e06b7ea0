/**
 * The replica of Multi-Paxos: proposer, acceptor and learner of every slot in one ("Paxos Made Simple", Lamport 2001,
 * section 3). Its modes share the promise and the log, so it is one role.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Command from "../../role/Command.ts"
import { emit } from "../../role/Command.ts"
import * as Role from "../../role/Role.ts"
import * as Event from "../log/events.ts"
import * as Shared from "../log/handlers.ts"
import { resign } from "../log/prevote.ts"
import { bySize, isPair } from "../log/quorums.ts"
import { serveReads } from "../log/reading.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import { Follower, followsAny, nothing, type PreCandidate } from "../log/state.ts"
import * as Acceptor from "./acceptor.ts"
import { lags, learn, refuse } from "./acceptor.ts"
import * as Leadership from "./leader.ts"
import { answerCatchUp, beat, promised, refused, stand } from "./leader.ts"
import { Accept, Accepted, Blank, Learn, Nack, Prepare, Promise, Rejoin, Rejoined } from "./messages.ts"
import * as Rejoining from "./rejoin.ts"
import {
  fields,
  type Internal,
  isHigher,
  type MultiPaxosRules,
  Rejoining as MultipaxosRejoining,
  type ReplicaState,
} from "./state.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Multi-Paxos as the shared actions of all logs see it. A leadership is a ballot, and to take part in it is to promise it.

/** A replica that rejoins follows a leader like any other, but stays in its mode: it has no vote yet. */
const become = (state: ReplicaState, mode: Follower | PreCandidate): ReturnType<MultiPaxosRules["become"]> =>
  state.mode._tag === "Rejoining" && mode._tag === "Follower"
    ? Command.become(state, MultipaxosRejoining({ ...state.mode, leader: mode.leader }))
    : Command.become(state, mode)

/** An acceptor takes part in a ballot unless it has promised a higher one (PMS 2.2, P1a). */
const isCurrent = ({ promised }: ReplicaState, ballot: Ballot.Ballot): boolean => !Ballot.isLessThan(ballot, promised)

/** The rules of a replica with these settings. `final` has the changes of a variant. */
export const rulesOf = (options: ReplicaOptions, final: () => MultiPaxosRules): MultiPaxosRules => ({
  ...options,
  ...bySize(final),
  isOrdered: false,
  compare: (ballot, { promised }) => Ballot.compare(ballot, promised),
  ballotOf: ({ promised }) => promised,
  enter: (state, promised) => ({ ...state, promised }),
  become,
  refuse,
  learn,
  question: ({ chosen }) => ({ first: chosen }),
  wouldVote: (state, { first }) => !lags(state, first, final()),
  stand: (state, situation) => stand(state, situation, final()),
  promises: isCurrent,
  accepts: isCurrent,
  prefers: isHigher,
})

// ---------------------------------------------------------------------------------------------------------------------
// The replica of Multi-Paxos: proposer, acceptor and learner of every slot in one ("Paxos Made Simple", Lamport 2001,
// section 3).

export type { ReplicaOptions }

const received = [
  ...Shared.received,
  Prepare,
  Promise,
  Nack,
  Accept,
  Accepted,
  Learn,
  Rejoin,
  Rejoined,
  Blank,
] as const
const sent = [...received, ...Shared.answers] as const

export const replicaOf = (rules: MultiPaxosRules): Role.Role<ReplicaState, Internal> => {
  const shared = Shared.handlersOf(rules)
  return Role.make("Replica", {
    receives: received,
    sends: sent,
    emits: Object.values(Event),
    timers: [...Shared.timers, "Rejoin"],
    state: fields,
    durable: ["whole", "promised", ...Shared.durable],
    lazy: Shared.lazy,
    unchecked: true,
    initial: () => ({ promised: Ballot.zero, ...nothing, whole: true, mode: Follower({ leader: null }) }),
    *onStart(state, situation) {
      const isEmpty = Ballot.equals(state.promised, Ballot.zero) && !state.hasRejoined
      const votes = state.whole && !(isEmpty && (rules.rejoin || rules.founds))
      if (!votes) yield* emit(Event.VoteLost({}))
      const started = yield* Shared.start(state, rules)
      return votes ? started : yield* Rejoining.begin(started, situation, rules)
    },
    on: {
      ...shared.on,
      Prepare: (state, message) => Acceptor.prepare(state, message, rules),
      Accept: (state, message, situation) => Acceptor.accept(state, message, situation, rules),
      Learn: (state, message, situation) => Acceptor.catchUp(state, message, situation, rules),
      Rejoin: (state, message) => Rejoining.answer(state, message, rules),
      Promise: Role.ignore,
      Nack: Role.ignore,
      Accepted: Role.ignore,
      Rejoined: Role.ignore,
      Blank: Role.ignore,
    },
    onTimer: { ...shared.onTimer, Rejoin: Role.ignore },
    modes: {
      Rejoining: {
        // The replica learns what is chosen. It votes for nobody and accepts nothing, except in a pair.
        on: {
          Suspect: (state, { nodes }) => followsAny(state, nodes) ? Rejoining.loseLeader(state) : Role.ignore(state),
          Handover: (state, { ballot }) =>
            followsAny(state, [ballot.node]) ? Rejoining.loseLeader(state) : Role.ignore(state),
          PreVote: (state, message, situation) =>
            isPair(situation, rules) ? shared.on.PreVote(state, message, situation) : Role.ignore(state),
          Prepare: (state, message, situation) =>
            isPair(situation, rules) ? Acceptor.prepare(state, message, rules) : Role.ignore(state),
          Accept: (state, message, situation) =>
            isPair(situation, rules) ? Acceptor.accept(state, message, situation, rules) : Role.ignore(state),
          Confirm: (state, message, situation) => Rejoining.hearLeader(state, message, situation, rules),
          Rejoin: (state, message) => Rejoining.answerBlank(state, message, rules),
          Rejoined: (state, message, situation) => Rejoining.answered(state, message, situation, rules),
          Blank: (state, message, situation) => Rejoining.answeredBlank(state, message, situation, rules),
        },
        onTimer: {
          Election: (state) => Rejoining.loseLeader(state),
          Rejoin: (state, situation) => Rejoining.ask(state, situation, rules),
        },
      },
      PreCandidate: { on: shared.onOfPreCandidate },
      Candidate: {
        on: {
          Promise: (state, message, situation) => promised(state, message, situation, rules),
          Nack: (state, message) => refused(state, message, rules),
        },
      },
      Leader: {
        on: {
          ...shared.onOfLeader,
          Accepted: (state, message, situation) => Leadership.accepted(state, message, situation, rules),
          Nack: (state, message) => refused(state, message, rules),
          CatchUp: (state, message, situation) => answerCatchUp(state, message, situation, rules),
          // The successor should know what was decided last.
          Resign: (state, { to }, situation) => resign(state, to ? [to] : state.mode.quorum, situation, rules),
        },
        onTimer: {
          Heartbeat: (state, situation) => beat(state, situation, rules),
        },
        *onDrained(state, situation) {
          const leading = yield* Leadership.fillSlots(state, situation, rules)
          return yield* serveReads(leading, situation, rules)
        },
      },
    },
  })
}

/** A replica. Replicas of the same instance on all members agree on one log. */
export const makeReplica = (options: ReplicaOptions): Role.Role<ReplicaState, Internal> => {
  const rules: MultiPaxosRules = rulesOf(options, () => rules)
  return replicaOf(rules)
}
