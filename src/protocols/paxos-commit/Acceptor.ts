/**
 * The acceptor of Paxos Commit. Together the acceptors replace the disk of two-phase commit's coordinator.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import * as Ballot from "../../model/Ballot.ts"
import { NodeId } from "../../model/NodeId.ts"
import { reply } from "../../role/Command.ts"
import { invariant } from "../../internal/invariant.ts"
import * as Role from "../../role/Role.ts"
import { tell } from "../commit/coordinating.ts"
import { Nack, Phase1a, Phase1b, Phase2a, Phase2b, Proposal, Voted } from "./messages.ts"

/** The state of an acceptor, for all instances of one transaction. */
export interface AcceptorState {
  readonly promised: Ballot.Ballot
  readonly accepted: Proposal
  /** The participants whose votes have arrived but are not yet accepted. They wait so that one sync serves all. */
  readonly voted: ReadonlyArray<NodeId>
}

const acceptVotes = (state: AcceptorState): AcceptorState => {
  if (state.voted.length === 0) return state
  const values = Object.fromEntries(state.voted.map((node) => [node, "prepared"] as const))
  return { ...state, accepted: { ballot: Ballot.zero, values }, voted: [] }
}

/** An acceptor. It reports ballot 0 to the first coordinator. */
export const makeAcceptor = (
  coordinators: ReadonlyArray<NodeId>,
): Role.Role<AcceptorState, Voted | Phase1a | Phase2a> =>
  Role.make("Acceptor", {
    receives: [Voted, Phase1a, Phase2a],
    sends: [Phase1b, Phase2b, Nack],
    state: { promised: Ballot.Ballot, accepted: Proposal, voted: Schema.Array(NodeId) },
    durable: ["promised", "accepted"],
    initial: () => ({ promised: Ballot.zero, accepted: { ballot: Ballot.zero, values: {} }, voted: [] }),
    on: {
      // Phase2b, in ballot 0.
      *Voted(state, { participant, participants }, { self }) {
        if (state.promised.round > 0 || Object.hasOwn(state.accepted.values, participant)) return state
        const voted = participants.filter((node) => node === participant || state.voted.includes(node))
        if (voted.length < participants.length) return { ...state, voted }
        const next = acceptVotes({ ...state, voted })
        yield* tell(self, "Leader", coordinators.slice(0, 1), Phase2b({ proposal: next.accepted }))
        return next
      },

      // Phase1b. The votes that wait came first, so they are accepted first.
      *Phase1a(state, { ballot }) {
        if (Ballot.isLessThan(ballot, state.promised)) {
          yield* reply(Nack({ promised: state.promised }))
          return state
        }
        const next = acceptVotes(state)
        yield* reply(Phase1b({ ballot, accepted: next.accepted }))
        return { ...next, promised: ballot }
      },

      // Phase2b, in a leader's ballot.
      *Phase2a(state, { proposal }) {
        if (Ballot.isLessThan(proposal.ballot, state.promised)) {
          yield* reply(Nack({ promised: state.promised }))
          return state
        }
        invariant(
          !Ballot.equals(state.accepted.ballot, proposal.ballot) ||
            Equal.equals(state.accepted.values, proposal.values),
          () => `ballot ${Ballot.format(proposal.ballot)} proposes two different outcomes`,
        )
        yield* reply(Phase2b({ proposal }))
        return { promised: proposal.ballot, accepted: proposal, voted: [] }
      },
    },
  })
