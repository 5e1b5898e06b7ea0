/**
 * Fast Paxos (Lamport 2006): consensus on one value, in one round trip from any node. Its classic rounds are those of
 * Paxos, so its acceptor and its proposer state only what differs.
 *
 * @module
 */
import { type Duration, Equal, Schema } from "effect"
import { ConsensusProtocol, Paxos } from "../protocols/mod.ts"
import {
  Address,
  Ballot,
  become,
  broadcast,
  cancelTimer,
  changeRole,
  emit,
  Message,
  type NodeId,
  type Quorum,
  reply,
  Role,
  send,
  setTimer,
  violated,
} from "../role/mod.ts"

const name = "fast-paxos"

export const { Accept, Accepted, Ask, Decided, Learn, Promise, Propose } = Paxos

/** A proposer sends its value straight to the acceptors, for the fast round. */
export const Offer = Message.make("Offer", { value: Schema.Json })

/**
 * A learner tells its node's proposer that the votes of a quorum in the fast round differ. The coordinator's rule picks
 * this value from them.
 */
export const Collision = Message.make("Collision", { value: Schema.Json })

// ---------------------------------------------------------------------------------------------------------------------
// The rounds of Fast Paxos, their quorums, and the value that a round may propose. A round is a ballot.

/** The only fast round. No round comes before it, so it needs no phase 1, and any value may be proposed in it. */
export const fastRound: Ballot.Ballot = Ballot.zero

/** Whether this is the fast round. All others are classic. */
const isFast = (ballot: Ballot.Ballot): boolean => Ballot.equals(ballot, fastRound)

/** The round that follows the fast one, with no other between them. It belongs to the member with the lowest name. */
const recoveryRound = (members: ReadonlyArray<NodeId.NodeId>): Ballot.Ballot =>
  Ballot.above(fastRound, members.reduce((a, b) => a < b ? a : b))

/** The quorums of the classic rounds, and the number of votes that choose a value in the fast round. */
interface Quorums extends Quorum.Quorums {
  readonly fast: number
}

/** The Quorum Requirement: any two fast quorums and any quorum of phase 1 share an acceptor. */
export const quorumsOf = (acceptors: number, classic: Quorum.Quorums): Quorums => ({
  ...classic,
  fast: Math.floor((2 * acceptors - classic.phase1) / 2) + 1,
})

/** How many of these votes are for the same value in the same round as this one. */
const support = (votes: ReadonlyArray<Paxos.Proposal>, { ballot, value }: Paxos.Proposal): number =>
  votes.filter((vote) => Ballot.equals(vote.ballot, ballot) && Equal.equals(vote.value, value)).length

/**
 * The coordinator's rule (figure 2), for the last votes of a quorum: the most common value of their highest round. A
 * classic round has only one value. If a fast quorum may have chosen a value (O4), more than half of the quorum has
 * voted for it.
 */
const pick = (votes: ReadonlyArray<Paxos.Proposal>): Schema.Json => {
  const { ballot } = Paxos.highest(votes) ?? violated("there is no vote to pick from")
  // In a tie, no value has been chosen. The order of the texts decides, so that the order of arrival does not matter.
  const isBetter = (a: Paxos.Proposal, b: Paxos.Proposal) => {
    const lead = support(votes, a) - support(votes, b)
    return lead === 0 ? JSON.stringify(a.value) < JSON.stringify(b.value) : lead > 0
  }
  return votes.filter((vote) => Ballot.equals(vote.ballot, ballot)).reduce((a, b) => isBetter(a, b) ? a : b).value
}

// ---------------------------------------------------------------------------------------------------------------------
// The acceptor of Fast Paxos. It votes at most once per round.

const ofAcceptor: Paxos.Handlers<Paxos.AcceptorState, typeof Offer.Type, Paxos.Accepted> = {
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
}

/** The acceptor. `promised` is the paper's rnd, and `accepted` holds its vrnd and vval. */
export const Acceptor: Role.Role<Paxos.AcceptorState> = changeRole({ name, messages: [Offer], on: ofAcceptor })(
  Paxos.Acceptor,
)

// ---------------------------------------------------------------------------------------------------------------------
// The learner of Fast Paxos. It counts the votes, so it is also the first to see a collision.

/** The learner knows the last vote of some acceptors, and the addresses that have asked for the value. */
const Learning = Message.make("Learning", {
  votes: Schema.Record(Schema.String, Paxos.Proposal),
  waiting: Schema.Array(Address.Address),
})

const learnerFields = { mode: Message.union([Learning, Decided]) }

/** A learner for these quorums. While somebody waits, it asks the acceptors every `poll`. */
export const makeLearner = (
  quorums: Quorums,
  poll: Duration.Input,
): Role.Role<Role.StateOf<typeof learnerFields>, Paxos.Accepted | Paxos.Learn> => {
  /** Whether a quorum has voted in the fast round, for more than one value. */
  const collide = (votes: ReadonlyArray<Paxos.Proposal>): boolean =>
    votes.length >= quorums.phase1 && votes.every((vote) => isFast(vote.ballot) && support(votes, vote) < votes.length)

  return Role.make("Learner", {
    receives: [Accepted, Learn],
    sends: [Ask, Propose, Collision, Decided],
    emits: [Decided],
    timers: ["Poll"],
    state: learnerFields,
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

// ---------------------------------------------------------------------------------------------------------------------
// The proposer of Fast Paxos. It is also the coordinator of its node's classic rounds.

/** Phase 2a: pick a value from the votes of a quorum that has promised. If there are none, take the client's. */
const select: Paxos.PaxosRules["select"] = (accepted, own) => {
  const votes = accepted.filter((vote) => vote !== null)
  return votes.length === 0 ? own : pick(votes)
}

/** A proposer, whose `round` is the paper's crnd. At a timeout it begins a classic round, which needs no fast quorum. */
export const makeProposer = (quorums: Quorums, timeouts: Paxos.Timeouts): Role.Role<Paxos.ProposerState> => {
  type Sends = typeof Offer.Type | Paxos.Accept | Paxos.Learn
  const on: Paxos.Handlers<Paxos.ProposerState, Paxos.Propose | typeof Collision.Type, Sends, "Retry"> = {
    // The fast round (3.1): send the value to the acceptors, not to a coordinator.
    *Propose(state, { value }, { self }) {
      if (state.mode._tag !== "Idle") return state
      yield* broadcast("Acceptor", Offer({ value }))
      yield* send({ ...self, role: "Learner" }, Learn({}))
      yield* setTimer("Retry", timeouts.timeout)
      return yield* become({ ...state, value }, { _tag: "Waiting" } as const)
    },

    // Coordinated recovery (3.2): a vote in the fast round is also a promise for the next round, so go to phase 2a.
    *Collision(state, { value }, { members }) {
      if (state.mode._tag === "Done") return state
      const ballot = recoveryRound(members)
      if (state.round >= ballot.round) return state
      yield* broadcast("Acceptor", Accept({ proposal: { ballot, value } }))
      return { ...state, round: ballot.round }
    },
  }
  const classic = Paxos.makeProposer(quorums, timeouts, { ...Paxos.rulesOf(quorums), select })
  return changeRole({ name, messages: [Offer, Collision], on }, { ...on, ...ofAcceptor })(classic)
}

/**
 * Fast Paxos (Lamport 2006). Any node decides in one round trip, unless proposals collide or no fast quorum is up. It
 * makes progress while a classic quorum is up.
 */
export const fastPaxos: ConsensusProtocol.ConsensusProtocol = ConsensusProtocol.make({
  name,
  makeRoles: ({ patience, quorums: classic, size }) => {
    const quorums = quorumsOf(size, classic)
    return [Acceptor, makeProposer(quorums, patience), makeLearner(quorums, patience.poll)]
  },
})
