/**
 * The learner of Fast Paxos. It counts the votes, so it is also the first to see a collision.
 *
 * @module
 */
import { type Duration, Schema } from "effect"
import { Paxos } from "../../protocols/mod.ts"
import {
  Address,
  Ballot,
  become,
  broadcast,
  cancelTimer,
  emit,
  Message,
  reply,
  Role,
  send,
  setTimer,
} from "../../role/mod.ts"
import { Accepted, Ask, Collision, Decided, Learn, Propose } from "./messages.ts"
import { isFast, pick, type Quorums, recoveryRound, support } from "./rounds.ts"

/** The learner knows the last vote of some acceptors, and the addresses that have asked for the value. */
const Learning = Message.make("Learning", {
  votes: Schema.Record(Schema.String, Paxos.Proposal),
  waiting: Schema.Array(Address.Address),
})

const state = { mode: Message.union([Learning, Decided]) }

/** A learner for these quorums. While somebody waits, it asks the acceptors every `poll`. */
export const makeLearner = (
  quorums: Quorums,
  poll: Duration.Input,
): Role.Role<Role.StateOf<typeof state>, Paxos.Accepted | Paxos.Learn> => {
  /** Whether a quorum has voted in the fast round, for more than one value. */
  const collide = (votes: ReadonlyArray<Paxos.Proposal>): boolean =>
    votes.length >= quorums.phase1 && votes.every((vote) => isFast(vote.ballot) && support(votes, vote) < votes.length)

  return Role.make("Learner", {
    receives: [Accepted, Learn],
    sends: [Ask, Propose, Collision, Decided],
    emits: [Decided],
    timers: ["Poll"],
    state,
    initial: () => ({ mode: Learning({ votes: {}, waiting: [] }) }),
    on: { Accepted: Role.ignore, Learn: Role.ignore },
    onTimer: { Poll: Role.ignore },
    modes: {
      Learning: {
        on: {
          // A value is chosen once a quorum has voted for it in one round. The fast round needs a fast quorum.
          *Accepted(state, { proposal }, { from, members, self }) {
            const known = new Map(Object.entries(state.mode.votes)).get(from.node)
            if (known !== undefined && !Ballot.isLessThan(known.ballot, proposal.ballot)) return state
            const learning = Learning({ ...state.mode, votes: { ...state.mode.votes, [from.node]: proposal } })
            const votes = Object.values(learning.votes)
            if (support(votes, proposal) >= (isFast(proposal.ballot) ? quorums.fast : quorums.phase2)) {
              const decided = Decided({ value: proposal.value })
              yield* cancelTimer("Poll")
              yield* emit(decided)
              for (const asker of learning.waiting) yield* send(asker, decided)
              return yield* become(state, decided)
            }
            const isNews = collide(votes) && !collide(Object.values(state.mode.votes))
            if (isNews && recoveryRound(members).node === self.node) {
              yield* send({ ...self, role: "Proposer" }, Collision({ value: pick(votes) }))
            }
            return { mode: learning }
          },

          *Learn(state, _, { from }) {
            const { votes, waiting } = state.mode
            if (waiting.some((asker) => Address.equals(asker, from))) return state
            if (waiting.length === 0) yield* setTimer("Poll", poll)
            return { mode: Learning({ votes, waiting: [...waiting, from] }) }
          },
        },
        onTimer: {
          // Ask the acceptors. Their votes may not settle it, so also have a value proposed that has a vote.
          *Poll(state, { self }) {
            yield* broadcast("Acceptor", Ask({}))
            const votes = Object.values(state.mode.votes)
            if (votes.length > 0) yield* send({ ...self, role: "Proposer" }, Propose({ value: pick(votes) }))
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
}
