/**
 * The rules and the three roles of Paxos ("Paxos Made Simple", Lamport 2001). Each handler is one action of the paper.
 *
 * @module
 */
import { Duration, Schema } from "effect"
import { invariant } from "../../internal/invariant.ts"
import * as Address from "../../model/Address.ts"
import * as Ballot from "../../model/Ballot.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Quorums, Sets } from "../../model/Quorum.ts"
import { become, between, broadcast, cancelTimer, emit, reply, send, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import type { Program, StepContext } from "../../role/Step.ts"
import { defaultTimeouts, type Timeouts } from "../Timeouts.ts"
import {
  Accept,
  Accepted,
  Ask,
  Decided,
  highest,
  Learn,
  Nack,
  Prepare,
  Promise,
  Proposal,
  Propose,
} from "./messages.ts"

/** The rules of an acceptor. `promised` is the highest ballot that it has promised. */
export interface AcceptorRules {
  /** Phase 1b: whether it may promise this ballot. */
  readonly promises: (ballot: Ballot.Ballot, promised: Ballot.Ballot) => boolean
  /** Phase 2b: whether it may accept a proposal of this ballot. */
  readonly accepts: (ballot: Ballot.Ballot, promised: Ballot.Ballot) => boolean
}

/** The rules of all three roles. */
export interface PaxosRules extends AcceptorRules, Sets {
  /** Phase 2a: the value to propose, given what each acceptor of a quorum has accepted, and the client's value. */
  readonly select: (accepted: ReadonlyArray<Proposal | null>, own: Schema.Json) => Schema.Json
}

/** How a proposer reaches the acceptors. A variant may change this too. */
export interface Replication {
  /** Phase 2a: sends the Accept on its way. The state has the promises that the proposer got. Default: to all acceptors. */
  readonly spread: (
    state: ProposerState & { readonly mode: Preparing },
    accept: Accept,
    context: StepContext,
  ) => Program<void, Accept>
}

const replication: Replication = {
  *spread(_, accept) {
    yield* broadcast("Acceptor", accept)
  },
}

/** An acceptor takes part in a ballot unless it has promised a higher one ("Paxos Made Simple", 2.2, P1a). */
const acceptorRules: AcceptorRules = {
  promises: (ballot, promised) => !Ballot.isLessThan(ballot, promised),
  accepts: (ballot, promised) => !Ballot.isLessThan(ballot, promised),
}

/** The rules of the paper, with quorums of these sizes. */
export const rulesOf = ({ phase1, phase2 }: Quorums): PaxosRules & Replication => ({
  ...acceptorRules,
  ...replication,
  elects: (nodes) => nodes.length >= phase1,
  chooses: (nodes) => nodes.length >= phase2,
  // P2c: the value of the highest accepted proposal, or else the client's.
  select: (accepted, own) => (highest(accepted) ?? { value: own }).value,
})

// ---------------------------------------------------------------------------------------------------------------------
// The proposer gets a value chosen: its client's, or one that may have been chosen before.

const Idle = Message.make("Idle", {})
/** The proposer has had no request yet. */
export type Idle = typeof Idle.Type

const Preparing = Message.make("Preparing", { promises: Schema.Record(Schema.String, Schema.NullOr(Proposal)) })
/** Phase 1: the acceptors that have promised, each with the last proposal that it had accepted. */
export type Preparing = typeof Preparing.Type

const Waiting = Message.make("Waiting", {})
/** The proposer has sent its proposal to the acceptors, or abandoned it. It waits for the decision, or to try again. */
export type Waiting = typeof Waiting.Type

const Done = Message.make("Done", {})
/** A value has been decided. */
export type Done = typeof Done.Type

/** The state of a proposer. */
export interface ProposerState {
  /**
   * The highest round that it has used or heard of. The next one is higher. It is durable, so no ballot is used twice
   * (2.5).
   */
  readonly round: number
  /** The value that its client wants chosen, if it is working for one. */
  readonly value: Schema.Json
  readonly mode: Idle | Preparing | Waiting | Done
}

/** When a proposer tries again. */
export interface Retry {
  /** How long a phase may take before its messages count as lost. It should be well above a round trip. */
  readonly timeout: Duration.Input
  /**
   * After a rejection, the proposer waits for a random time up to this. It doubles with every round, up to four
   * timeouts.
   */
  readonly backoff: Duration.Input
}

/** The longest wait after a rejection, in milliseconds. */
const backoffMs = ({ backoff, timeout }: Retry, round: number): number =>
  Math.min(Duration.toMillis(backoff) * 2 ** Math.min(round, 30), 4 * Duration.toMillis(timeout))

const ballotOf = ({ round }: ProposerState, { node }: Address.Address): Ballot.Ballot => ({ round, node })

/** Phase 1a (2.2): ask every acceptor to promise a ballot higher than any that this proposer has used. */
function* prepare(
  old: ProposerState,
  self: Address.Address,
  retry: Retry,
): Program<ProposerState, Prepare | Learn, "Retry"> {
  const state = { ...old, round: old.round + 1 }
  yield* broadcast("Acceptor", Prepare({ ballot: ballotOf(state, self) }))
  yield* send({ ...self, role: "Learner" }, Learn({}))
  yield* setTimer("Retry", retry.timeout)
  return yield* become(state, Preparing({ promises: {} }))
}

/** A proposer for these quorums ("Paxos Made Simple", 2.2, 2.4 and 2.5). */
export const makeProposer = (
  quorums: Quorums,
  retry: Retry,
  rules: PaxosRules & Partial<Replication> = rulesOf(quorums),
): Role.Role<ProposerState, Propose | Promise | Nack | Decided> =>
  Role.make("Proposer", {
    receives: [Propose, Promise, Nack, Decided],
    sends: [Prepare, Accept, Learn],
    timers: ["Retry"],
    state: { round: Schema.Natural, value: Schema.Json, mode: Message.union([Idle, Preparing, Waiting, Done]) },
    durable: ["round"],
    initial: () => ({ round: 0, value: null, mode: Idle({}) }),
    on: {
      Propose: Role.ignore,
      Promise: Role.ignore,

      // 2.2, the end: abandon a ballot that is lower than a promised one. 2.4: let the other proposer finish.
      *Nack(state, { promised }, { self }) {
        if (!Ballot.isGreaterThan(promised, ballotOf(state, self))) return state
        yield* setTimer("Retry", between(0, backoffMs(retry, promised.round)))
        return yield* become({ ...state, round: promised.round }, Waiting({}))
      },

      *Decided(state) {
        yield* cancelTimer("Retry")
        return yield* become({ ...state, value: null }, Done({}))
      },
    },
    onTimer: {
      Retry: (state, { self }) => prepare(state, self, retry),
    },
    modes: {
      Idle: {
        on: {
          Propose: (state, { value }, { self }) => prepare({ ...state, value }, self, retry),
          Nack: Role.ignore,
        },
      },
      Preparing: {
        on: {
          // Phase 2a (2.2): with promises from a quorum, propose the value of the highest accepted proposal, or else
          // the client's.
          *Promise(state, { accepted, ballot }, context) {
            const { from, members, self } = context
            if (!Ballot.equals(ballot, ballotOf(state, self))) return state
            const promises = { ...state.mode.promises, [from.node]: accepted }
            const acceptors = Object.keys(promises).map((node) => NodeId.make(node))
            const preparing = { ...state, mode: Preparing({ promises }) }
            if (!rules.elects(acceptors, members)) return preparing
            const value = rules.select(Object.values(promises), state.value)
            const { spread = replication.spread } = rules
            yield* spread(preparing, Accept({ proposal: { ballot, value } }), context)
            yield* setTimer("Retry", retry.timeout)
            return yield* become(state, Waiting({}))
          },
        },
      },
      Done: { on: { Nack: Role.ignore } },
    },
  })

// ---------------------------------------------------------------------------------------------------------------------
// The acceptor: the memory of Paxos.

/** The state that an acceptor must never forget. */
export interface AcceptorState {
  /** The acceptor rejects every ballot below this one. */
  readonly promised: Ballot.Ballot
  /** The last proposal that it accepted, which is also the one with the highest ballot. */
  readonly accepted: Proposal | null
}

/** An acceptor answers proposers, and tells learners what it accepts ("Paxos Made Simple", 2.2 and 2.5). */
export const makeAcceptor = (rules: AcceptorRules): Role.Role<AcceptorState, Prepare | Accept | Ask> =>
  Role.make("Acceptor", {
    receives: [Prepare, Accept, Ask],
    sends: [Promise, Nack, Accepted],
    state: { promised: Ballot.Ballot, accepted: Schema.NullOr(Proposal) },
    durable: ["promised", "accepted"],
    initial: () => ({ promised: Ballot.zero, accepted: null }),
    on: {
      // Phase 1b (2.2): promise, unless a higher ballot has been promised.
      *Prepare(state, { ballot }) {
        if (!rules.promises(ballot, state.promised)) {
          yield* reply(Nack({ promised: state.promised }))
          return state
        }
        yield* reply(Promise({ ballot, accepted: state.accepted }))
        return { ...state, promised: ballot }
      },

      // Phase 2b (2.2): accept, unless a higher ballot has been promised. Accepting a ballot also promises it.
      *Accept(state, { proposal }) {
        if (!rules.accepts(proposal.ballot, state.promised)) {
          yield* reply(Nack({ promised: state.promised }))
          return state
        }
        const { accepted } = state
        invariant(
          accepted === null || !Ballot.equals(accepted.ballot, proposal.ballot) ||
            JSON.stringify(accepted.value) === JSON.stringify(proposal.value),
          () => `ballot ${Ballot.format(proposal.ballot)} proposes two different values`,
        )
        yield* broadcast("Learner", Accepted({ proposal }))
        return { ...state, promised: proposal.ballot, accepted: proposal }
      },

      // 2.3: answer a learner that may have missed the proposal.
      *Ask(state) {
        if (state.accepted !== null) yield* reply(Accepted({ proposal: state.accepted }))
        return state
      },
    },
  })

/** The acceptor of the paper. */
export const Acceptor: Role.Role<AcceptorState, Prepare | Accept | Ask> = makeAcceptor(acceptorRules)

// ---------------------------------------------------------------------------------------------------------------------
// The learner finds out which value is chosen, and tells everybody who asks.

const Learning = Message.make("Learning", {
  /** The highest proposal that each acceptor has reported. */
  accepted: Schema.Record(Schema.String, Proposal),
  /** The addresses that have asked for the value. */
  waiting: Schema.Array(Address.Address),
})
/** The learner does not know the chosen value yet. */
export type Learning = typeof Learning.Type

/**
 * A learner's state. None of it is durable: the acceptors hold the chosen value, so a restarted learner asks them
 * again.
 */
export interface LearnerState {
  readonly mode: Learning | Decided
}

/** A learner for these quorums. While somebody waits, it asks the acceptors every `poll` ("Paxos Made Simple", 2.3). */
export const makeLearner = (
  quorums: Quorums,
  poll: Duration.Input,
  rules: PaxosRules = rulesOf(quorums),
): Role.Role<LearnerState, Accepted | Learn> =>
  Role.make("Learner", {
    receives: [Accepted, Learn],
    sends: [Ask, Propose, Decided],
    emits: [Decided],
    timers: ["Poll"],
    state: { mode: Message.union([Learning, Decided]) },
    initial: () => ({ mode: Learning({ accepted: {}, waiting: [] }) }),
    on: { Accepted: Role.ignore, Learn: Role.ignore },
    onTimer: { Poll: Role.ignore },
    modes: {
      Learning: {
        on: {
          // 2.3: a value is chosen once a quorum has accepted it under one ballot.
          *Accepted(state, { proposal }, { from, members }) {
            const { waiting } = state.mode
            const accepted = new Map(Object.entries(state.mode.accepted))
            const known = accepted.get(from.node)
            if (known !== undefined && Ballot.isGreaterThan(known.ballot, proposal.ballot)) return state
            accepted.set(from.node, proposal)
            const agreeing = [...accepted].filter(([, { ballot }]) => Ballot.equals(ballot, proposal.ballot))
            if (!rules.chooses(agreeing.map(([node]) => NodeId.make(node)), members)) {
              return { ...state, mode: Learning({ accepted: Object.fromEntries(accepted), waiting }) }
            }
            const decided = Decided({ value: proposal.value })
            yield* cancelTimer("Poll")
            yield* emit(decided)
            for (const asker of waiting) yield* send(asker, decided)
            return yield* become(state, decided)
          },

          *Learn(state, _, { from }) {
            const { accepted, waiting } = state.mode
            if (waiting.some((asker) => Address.equals(asker, from))) return state
            if (waiting.length === 0) yield* setTimer("Poll", poll)
            return { ...state, mode: Learning({ accepted, waiting: [...waiting, from] }) }
          },
        },
        onTimer: {
          // 2.3, the end: ask the acceptors. Their answers may not settle it, so also have a proposal issued.
          *Poll(state, { self }) {
            yield* broadcast("Acceptor", Ask({}))
            const heard = highest(Object.values(state.mode.accepted))
            if (heard !== null) yield* send({ ...self, role: "Proposer" }, Propose({ value: heard.value }))
            yield* setTimer("Poll", poll)
            return state
          },
        },
      },
      Decided: {
        on: {
          *Learn(state) {
            yield* reply(state.mode)
            return state
          },
        },
      },
    },
  })

/** The three roles that each member of a Paxos group runs. */
export const makeRoles = (
  quorums: Quorums,
  { backoff, poll, timeout }: Timeouts = defaultTimeouts,
): ReadonlyArray<Role.Role> => [
  Acceptor,
  makeProposer(quorums, { backoff, timeout }),
  makeLearner(quorums, poll),
]
