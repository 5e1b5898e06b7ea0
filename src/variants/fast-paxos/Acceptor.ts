/**
 * The acceptor of Fast Paxos. It votes at most once per round.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import { Paxos } from "../../protocols/mod.ts"
import { Ballot, broadcast, invariant, reply, Role, send } from "../../role/mod.ts"
import { Accept, Accepted, Ask, Nack, Offer, Prepare, Promise } from "./messages.ts"
import { fastRound, isFast } from "./rounds.ts"

/** The acceptor. `promised` is the paper's rnd, and `accepted` holds its vrnd and vval. */
export const Acceptor = Role.make("Acceptor", {
  receives: [Offer, Prepare, Accept, Ask],
  sends: [Promise, Nack, Accepted],
  state: { promised: Ballot.Ballot, accepted: Schema.NullOr(Paxos.Proposal) },
  durable: ["promised", "accepted"],
  initial: () => ({ promised: fastRound, accepted: null }),
  on: {
    // Phase 2b of the fast round: vote for the first value that arrives. A later proposer hears of the last vote.
    *Offer(state, { value }, { from }) {
      if (state.accepted !== null) {
        yield* send({ ...from, role: "Learner" }, Accepted({ proposal: state.accepted }))
        return state
      }
      if (!isFast(state.promised)) return state
      const proposal = { ballot: fastRound, value }
      yield* broadcast("Learner", Accepted({ proposal }))
      return { ...state, accepted: proposal }
    },

    // Phase 1b: promise to vote in no lower round, and report the last vote.
    *Prepare(state, { ballot }) {
      if (Ballot.isLessThan(ballot, state.promised)) {
        yield* reply(Nack({ promised: state.promised }))
        return state
      }
      yield* reply(Promise({ ballot, accepted: state.accepted }))
      return { ...state, promised: ballot }
    },

    // Phase 2b of a classic round: vote for the coordinator's value, unless a higher round has been promised.
    *Accept(state, { proposal }) {
      if (Ballot.isLessThan(proposal.ballot, state.promised)) {
        yield* reply(Nack({ promised: state.promised }))
        return state
      }
      const { accepted } = state
      invariant(
        accepted === null || !Ballot.equals(accepted.ballot, proposal.ballot) || Equal.equals(accepted, proposal),
        () => `round ${Ballot.format(proposal.ballot)} proposes two different values`,
      )
      yield* broadcast("Learner", Accepted({ proposal }))
      return { promised: proposal.ballot, accepted: proposal }
    },

    // Repeat the last vote for a learner that may have missed it.
    *Ask(state) {
      if (state.accepted !== null) yield* reply(Accepted({ proposal: state.accepted }))
      return state
    },
  },
})
