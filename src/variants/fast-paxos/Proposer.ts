/**
 * The proposer of Fast Paxos. It is also the coordinator of its node's classic rounds.
 *
 * @module
 */
import { Duration, Schema } from "effect"
import { type ConsensusProtocol, Paxos } from "../../protocols/mod.ts"
import {
  type Address,
  Ballot,
  become,
  between,
  broadcast,
  cancelTimer,
  Message,
  Role,
  send,
  setTimer,
} from "../../role/mod.ts"
import { Accept, Collision, Decided, Learn, Nack, Offer, Prepare, Promise, Propose } from "./messages.ts"
import { pick, type Quorums, recoveryRound } from "./rounds.ts"

/** The proposer has had no request yet. */
const Idle = Message.make("Idle", {})
/** It waits for the decision, or for its next round. */
const Waiting = Message.make("Waiting", {})
/** Phase 1: the acceptors that have promised, each with its last vote. */
const Preparing = Message.make("Preparing", { promises: Schema.Record(Schema.String, Schema.NullOr(Paxos.Proposal)) })
/** A value has been decided. */
const Done = Message.make("Done", {})

const state = {
  /** The highest round that it has begun or heard of: the paper's crnd. It is durable, so no round begins twice. */
  round: Schema.Natural,
  /** The value that its client wants chosen, if it is working for one. */
  value: Schema.Json,
  mode: Message.union([Idle, Waiting, Preparing, Done]),
}
type State = Role.StateOf<typeof state>

const receives = [Propose, Collision, Promise, Nack, Decided] as const

const ballotOf = ({ round }: State, { node }: Address.Address): Ballot.Ballot => ({ round, node })

/** The longest wait after a rejection, in milliseconds. It doubles with every round, up to four timeouts. */
const backoffMs = ({ backoff, timeout }: ConsensusProtocol.Patience, round: number): number =>
  Math.min(Duration.toMillis(backoff) * 2 ** Math.min(round, 30), 4 * Duration.toMillis(timeout))

/** A proposer for these quorums. */
export const makeProposer = (
  quorums: Quorums,
  patience: ConsensusProtocol.Patience,
): Role.Role<State, Message.Of<typeof receives>> =>
  Role.make("Proposer", {
    receives,
    sends: [Offer, Prepare, Accept, Learn],
    timers: ["Retry"],
    state,
    durable: ["round"],
    initial: () => ({ round: 0, value: null, mode: Idle({}) }),
    on: {
      Propose: Role.ignore,
      Promise: Role.ignore,

      // Coordinated recovery (3.2): a vote in the fast round is also a promise for the next round, so go to phase 2a.
      *Collision(state, { value }, { members }) {
        const ballot = recoveryRound(members)
        if (state.round >= ballot.round) return state
        yield* broadcast("Acceptor", Accept({ proposal: { ballot, value } }))
        return { ...state, round: ballot.round }
      },

      // Give up a round that is lower than a promised one, and let the other coordinator finish.
      *Nack(state, { promised }, { self }) {
        if (!Ballot.isGreaterThan(promised, ballotOf(state, self))) return state
        yield* setTimer("Retry", between(0, backoffMs(patience, promised.round)))
        return yield* become({ ...state, round: promised.round }, Waiting({}))
      },

      *Decided(state) {
        yield* cancelTimer("Retry")
        return yield* become({ ...state, value: null }, Done({}))
      },
    },
    onTimer: {
      // Phase 1a: the last round has failed, so begin a classic one. It needs no fast quorum and no particular node.
      *Retry(old, { self }) {
        const state = { ...old, round: old.round + 1 }
        yield* broadcast("Acceptor", Prepare({ ballot: ballotOf(state, self) }))
        yield* send({ ...self, role: "Learner" }, Learn({}))
        yield* setTimer("Retry", patience.timeout)
        return yield* become(state, Preparing({ promises: {} }))
      },
    },
    modes: {
      Idle: {
        on: {
          // The fast round (3.1): send the value to the acceptors, not to a coordinator.
          *Propose(state, { value }, { self }) {
            yield* broadcast("Acceptor", Offer({ value }))
            yield* send({ ...self, role: "Learner" }, Learn({}))
            yield* setTimer("Retry", patience.timeout)
            return yield* become({ ...state, value }, Waiting({}))
          },
          Nack: Role.ignore,
        },
      },
      Preparing: {
        on: {
          // Phase 2a: with promises from a quorum, pick a value from their votes. If there are none, take the client's.
          *Promise(state, { accepted, ballot }, { from, self }) {
            if (!Ballot.equals(ballot, ballotOf(state, self))) return state
            const promises = { ...state.mode.promises, [from.node]: accepted }
            if (Object.keys(promises).length < quorums.phase1) return { ...state, mode: Preparing({ promises }) }
            const votes = Object.values(promises).filter((vote) => vote !== null)
            const value = votes.length === 0 ? state.value : pick(votes)
            yield* broadcast("Acceptor", Accept({ proposal: { ballot, value } }))
            yield* setTimer("Retry", patience.timeout)
            return yield* become(state, Waiting({}))
          },
        },
      },
      Done: { on: { Collision: Role.ignore, Nack: Role.ignore } },
    },
  })
