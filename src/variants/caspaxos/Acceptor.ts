/**
 * The acceptor of CASPaxos. It stores one state of the register, and no log.
 *
 * @module
 */
import { Equal } from "effect"
import { Ballot, invariant, reply, Role } from "../../role/mod.ts"
import { Accept, Accepted, Conflict, empty, Prepare, Promise, Proposal } from "./messages.ts"

/** The acceptor. It rejects every ballot below `promised`. */
export const Acceptor = Role.make("Acceptor", {
  receives: [Prepare, Accept],
  sends: [Promise, Accepted, Conflict],
  state: { promised: Ballot.Ballot, accepted: Proposal },
  durable: ["promised", "accepted"],
  initial: () => ({ promised: Ballot.zero, accepted: empty }),
  on: {
    // Return a conflict, or persist the ballot as a promise and confirm with the accepted state.
    *Prepare(state, { ballot }) {
      // A proposer asks once per ballot, so this is a copy that the network has made.
      if (Ballot.equals(ballot, state.promised)) return state
      if (Ballot.isLessThan(ballot, state.promised)) {
        yield* reply(Conflict({ ballot, round: state.promised.round }))
        return state
      }
      yield* reply(Promise({ ballot, accepted: state.accepted }))
      return { ...state, promised: ballot }
    },

    // Return a conflict, or mark the state as accepted and confirm.
    *Accept(state, { proposal }) {
      const { ballot } = proposal
      if (Ballot.isLessThan(ballot, state.promised)) {
        yield* reply(Conflict({ ballot, round: state.promised.round }))
        return state
      }
      invariant(
        !Ballot.equals(ballot, state.accepted.ballot) || Equal.equals(proposal, state.accepted),
        () => `ballot ${Ballot.format(ballot)} proposes two different states`,
      )
      yield* reply(Accepted({ ballot }))
      return { promised: ballot, accepted: proposal }
    },
  },
})
