/**
 * Protocols that differ from Paxos in a rule or a handler.
 *
 * @module
 */
import type * as Message from "../../role/Message.ts"
import { override, type Overrides } from "../../role/override.ts"
import type { Program } from "../../role/Step.ts"
import { changeRules, type RuleChange } from "../../role/changeRules.ts"
import type { Claims } from "../Claims.ts"
import * as ConsensusProtocol from "../consensus/ConsensusProtocol.ts"
import { type AcceptorState, makeAcceptor } from "./Acceptor.ts"
import { paxos } from "./layer.ts"
import { type LearnerState, makeLearner } from "./Learner.ts"
import type { Accept, Accepted, Ask, Decided, Learn, Nack, Prepare, Promise, Propose } from "./messages.ts"
import { makeProposer, type ProposerState } from "./Proposer.ts"
import { type Rules, rulesOf } from "./rules.ts"

/** Handlers that replace those of one role, in every mode. */
export type Handlers<State, Receives extends Message.Any, Sends, Timer = never, Emits = never> = Overrides<
  State,
  Receives,
  Program<State, Sends, Timer, Emits>,
  Rules
>

/** How a variant differs from Paxos. It keeps every claim that it does not state. */
export interface Changes extends Partial<Claims> {
  readonly name: string
  /** Takes the rules of Paxos, and returns those that differ. */
  readonly rules?: RuleChange<Rules>
  /** The handlers that differ, by role. */
  readonly on?: {
    readonly Acceptor?: Handlers<AcceptorState, Prepare | Accept | Ask, Promise | Nack | Accepted>
    readonly Proposer?: Handlers<ProposerState, Propose | Promise | Nack | Decided, Prepare | Accept | Learn, "Retry">
    readonly Learner?: Handlers<LearnerState, Accepted | Learn, Ask | Propose | Decided, "Poll", Decided>
  }
}

/** Paxos with these changes, as a protocol of its own. */
export const variant = ({ on = {}, rules: change, ...claims }: Changes): ConsensusProtocol.ConsensusProtocol =>
  ConsensusProtocol.make({
    ...paxos,
    ...claims,
    makeRoles: ({ patience, quorums }) => {
      const rules = changeRules(claims.name, rulesOf(quorums), change)
      return [
        override(makeAcceptor(rules), on.Acceptor ?? {}, rules),
        override(makeProposer(quorums, patience, rules), on.Proposer ?? {}, rules),
        override(makeLearner(quorums, patience.poll, rules), on.Learner ?? {}, rules),
      ]
    },
  })
