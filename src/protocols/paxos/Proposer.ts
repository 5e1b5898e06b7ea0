/**
 * The proposer gets a value chosen: its client's, or one that may have been chosen before.
 *
 * @module
 */
import { Duration, Schema } from "effect"
import type { Address } from "../../model/Address.ts"
import * as Ballot from "../../model/Ballot.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Quorums } from "../../model/Quorum.ts"
import { become, between, broadcast, cancelTimer, send, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import type { Program } from "../../role/Step.ts"
import { Accept, Decided, Learn, Nack, Prepare, Promise, Proposal, Propose } from "./messages.ts"
import { type Rules, rulesOf } from "./rules.ts"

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

const ballotOf = ({ round }: ProposerState, { node }: Address): Ballot.Ballot => ({ round, node })

/** A proposer for these quorums ("Paxos Made Simple", 2.2, 2.4 and 2.5). */
export const makeProposer = (
  quorums: Quorums,
  retry: Retry,
  rules: Rules = rulesOf(quorums),
): Role.Role<ProposerState, Propose | Promise | Nack | Decided> => {
  /** Phase 1a (2.2): ask every acceptor to promise a ballot higher than any that this proposer has used. */
  function* prepare(old: ProposerState, self: Address): Program<ProposerState, Prepare | Learn, "Retry"> {
    const state = { ...old, round: old.round + 1 }
    yield* broadcast("Acceptor", Prepare({ ballot: ballotOf(state, self) }))
    yield* send({ ...self, role: "Learner" }, Learn({}))
    yield* setTimer("Retry", retry.timeout)
    return yield* become(state, Preparing({ promises: {} }))
  }

  return Role.make("Proposer", {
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
      *Retry(state, { self }) {
        return yield* prepare(state, self)
      },
    },
    modes: {
      Idle: {
        on: {
          *Propose(state, { value }, { self }) {
            return yield* prepare({ ...state, value }, self)
          },
          Nack: Role.ignore,
        },
      },
      Preparing: {
        on: {
          // Phase 2a (2.2): with promises from a quorum, propose the value of the highest accepted proposal, or else
          // the client's.
          *Promise(state, { accepted, ballot }, { from, members, self }) {
            if (!Ballot.equals(ballot, ballotOf(state, self))) return state
            const promises = { ...state.mode.promises, [from.node]: accepted }
            const acceptors = Object.keys(promises).map((node) => NodeId.make(node))
            if (!rules.elects(acceptors, members)) return { ...state, mode: Preparing({ promises }) }
            const value = rules.select(Object.values(promises), state.value)
            yield* broadcast("Acceptor", Accept({ proposal: { ballot, value } }))
            yield* setTimer("Retry", retry.timeout)
            return yield* become(state, Waiting({}))
          },
        },
      },
      Done: { on: { Nack: Role.ignore } },
    },
  })
}
