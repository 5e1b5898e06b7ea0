/**
 * The acceptor: the memory of Paxos.
 *
 * @module
 */
import { Schema } from "effect"
import * as Ballot from "../../model/Ballot.ts"
import { broadcast, reply } from "../../role/Command.ts"
import { invariant } from "../../internal/invariant.ts"
import * as Role from "../../role/Role.ts"
import { Accept, Accepted, Ask, Nack, Prepare, Promise, Proposal } from "./messages.ts"
import { type AcceptorRules, acceptorRules } from "./rules.ts"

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
        return { promised: proposal.ballot, accepted: proposal }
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
