/**
 * The replica of Multi-Paxos: proposer, acceptor and learner of every slot in one ("Paxos Made Simple", Lamport 2001,
 * section 3). Its modes share the promise and the log, so it is one role.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Command from "../../role/Command.ts"
import * as Role from "../../role/Role.ts"
import type { Answer, Event } from "../log/Action.ts"
import { VoteLost } from "../log/events.ts"
import * as Shared from "../log/handlers.ts"
import { resign } from "../log/prevote.ts"
import { bySize, isPair } from "../log/quorums.ts"
import { serveReads } from "../log/reading.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import { Follower, followsAny, nothing, type PreCandidate } from "../log/state.ts"
import * as Acceptor from "./acceptor.ts"
import * as Leader from "./leader.ts"
import * as Learner from "./learner.ts"
import * as Recovery from "./rejoin.ts"
import { Accept, Accepted, Blank, type Internal, Learn, Nack, Prepare, Promise, Rejoin, Rejoined } from "./messages.ts"
import { fields, isHigher, type MultiPaxosRules, Rejoining, type ReplicaState } from "./state.ts"

/** A replica that rejoins follows a leader like any other, but stays in its mode: it has no vote yet. */
const become = (state: ReplicaState, mode: Follower | PreCandidate): ReturnType<MultiPaxosRules["become"]> =>
  state.mode._tag === "Rejoining" && mode._tag === "Follower"
    ? Command.become(state, Rejoining({ ...state.mode, leader: mode.leader }))
    : Command.become(state, mode)

/** An acceptor takes part in a ballot unless it has promised a higher one (PMS 2.2, P1a). */
const isCurrent = ({ promised }: ReplicaState, ballot: Ballot.Ballot): boolean => !Ballot.isLessThan(ballot, promised)

/** A leadership is a ballot, and to take part in it is to promise it. `final` has the changes of a variant. */
export const rulesOf = (options: ReplicaOptions, final: () => MultiPaxosRules): MultiPaxosRules => ({
  ...options,
  ...bySize(final),
  isOrdered: false,
  compare: (ballot, { promised }) => Ballot.compare(ballot, promised),
  ballotOf: ({ promised }) => promised,
  enter: (state, promised) => ({ ...state, promised }),
  become,
  refuse: Acceptor.refuse,
  learn: Learner.learn,
  question: ({ chosen }) => ({ first: chosen }),
  wouldVote: (state, { first }) => !Acceptor.lags(state, first, final()),
  stand: (state, context) => Leader.campaign(state, context, final()),
  promises: isCurrent,
  accepts: isCurrent,
  prefers: isHigher,
  spread: (state, accept, context) => Leader.sendToAll(state, accept, context, final()),
})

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
const timers = [...Shared.timers, "Rejoin"] as const

type Handlers = Role.Handlers<ReplicaState, Internal, Internal | Answer, typeof timers[number], Event>

/** A replica that rejoins learns what is chosen. It votes for nobody and accepts nothing, except in a pair. */
const withoutVote = (
  rules: MultiPaxosRules,
  shared: Shared.Handlers<ReplicaState, Internal>,
): Required<Required<Handlers>["modes"]>["Rejoining"] => ({
  on: {
    Suspect: (state, { nodes }) => followsAny(state, nodes) ? Recovery.forgetLeader(state) : Role.ignore(state),
    Handover: (state, { ballot }) =>
      followsAny(state, [ballot.node]) ? Recovery.forgetLeader(state) : Role.ignore(state),
    PreVote: (state, message, context) =>
      isPair(context, rules) ? shared.on.PreVote(state, message, context) : Role.ignore(state),
    Prepare: (state, message, context) =>
      isPair(context, rules) ? Acceptor.onPrepare(state, message, rules) : Role.ignore(state),
    Accept: (state, message, context) =>
      isPair(context, rules) ? Acceptor.onAccept(state, message, context, rules) : Role.ignore(state),
    Confirm: (state, message, context) => Recovery.onConfirm(state, message, context, rules),
    Rejoin: (state, message) => Recovery.answerBlank(state, message, rules),
    Rejoined: (state, message, context) => Recovery.onRejoined(state, message, context, rules),
    Blank: (state, message, context) => Recovery.onBlank(state, message, context, rules),
  },
  onTimer: {
    Election: (state) => Recovery.forgetLeader(state),
    Rejoin: (state, context) => Recovery.broadcastRejoin(state, context, rules),
  },
})

export const replicaOf = (rules: MultiPaxosRules): Role.Role<ReplicaState, Internal> => {
  const shared = Shared.handlersOf(rules)
  return Role.make("Replica", {
    receives: received,
    sends: sent,
    emits: Shared.emitted,
    timers,
    state: fields,
    durable: ["whole", "promised", ...Shared.durable],
    lazy: Shared.lazy,
    unchecked: true,
    initial: () => ({ promised: Ballot.zero, ...nothing, whole: true, mode: Follower({ leader: null }) }),
    *onStart(state, context) {
      const isEmpty = Ballot.equals(state.promised, Ballot.zero) && !state.hasRejoined
      const votes = state.whole && !(isEmpty && (rules.rejoin || rules.founds))
      if (!votes) yield* Command.emit(VoteLost({}))
      const started = yield* Shared.start(state, rules)
      return votes ? started : yield* Recovery.begin(started, context, rules)
    },
    on: {
      ...shared.on,
      Prepare: (state, message) => Acceptor.onPrepare(state, message, rules),
      Accept: (state, message, context) => Acceptor.onAccept(state, message, context, rules),
      Learn: (state, message, context) => Learner.onLearn(state, message, context, rules),
      Rejoin: (state, message) => Recovery.onRejoin(state, message, rules),
      Promise: Role.ignore,
      Nack: Role.ignore,
      Accepted: Role.ignore,
      Rejoined: Role.ignore,
      Blank: Role.ignore,
    },
    onTimer: { ...shared.onTimer, Rejoin: Role.ignore },
    modes: {
      Rejoining: withoutVote(rules, shared),
      PreCandidate: { on: shared.onOfPreCandidate },
      Candidate: {
        on: {
          Promise: (state, message, context) => Leader.onPromise(state, message, context, rules),
          Nack: (state, message) => Leader.onNack(state, message, rules),
        },
      },
      Leader: {
        on: {
          ...shared.onOfLeader,
          Accepted: (state, message, context) => Learner.onAccepted(state, message, context, rules),
          Nack: (state, message) => Leader.onNack(state, message, rules),
          CatchUp: (state, message, context) => Learner.onCatchUp(state, message, context, rules),
          // The successor should know what was decided last.
          Resign: (state, { to }, context) => resign(state, to ? [to] : state.mode.quorum, context, rules),
        },
        onTimer: {
          Heartbeat: (state, context) => Leader.broadcastHeartbeat(state, context, rules),
        },
        *onDrained(state, context) {
          const leading = yield* Leader.fillSlots(state, context, rules)
          return yield* serveReads(leading, context, rules)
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
