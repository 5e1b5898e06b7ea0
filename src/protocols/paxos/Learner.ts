/**
 * The learner finds out which value is chosen, and tells everybody who asks.
 *
 * @module
 */
import { type Duration, Schema } from "effect"
import * as Address from "../../model/Address.ts"
import * as Ballot from "../../model/Ballot.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Quorums } from "../../model/Quorum.ts"
import { become, broadcast, cancelTimer, emit, reply, send, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import { Accepted, Ask, Decided, highest, Learn, Proposal, Propose } from "./messages.ts"
import { type Rules, rulesOf } from "./rules.ts"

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
  rules: Rules = rulesOf(quorums),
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
              return { mode: Learning({ accepted: Object.fromEntries(accepted), waiting }) }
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
            return { mode: Learning({ accepted, waiting: [...waiting, from] }) }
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
