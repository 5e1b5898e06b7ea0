/**
 * Protocols that differ from Paxos in a rule or a handler.
 *
 * @module
 */
import type { Quorums } from "../../model/Quorum.ts"
import type * as Message from "../../role/Message.ts"
import { throwFirst, unknownNames, unknownOptions } from "../../role/mistakes.ts"
import { override, type Overrides } from "../../role/override.ts"
import type { Program } from "../../role/Step.ts"
import { changeRules, type RuleChange } from "../../role/changeRules.ts"
import { type Claims, names } from "../Claims.ts"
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
export const variant = (changes: Changes): ConsensusProtocol.ConsensusProtocol => {
  const { on = {}, rules: change, ...claims } = changes
  const changed = (quorums: Quorums): Rules => changeRules(claims.name, rulesOf(quorums), change)
  return ConsensusProtocol.make({
    ...paxos,
    ...claims,
    setsOf: changed,
    makeRoles: ({ patience, quorums }) => {
      throwFirst(unknownOptions(claims.name, changes, ["name", "rules", "on", ...names]))
      throwFirst(unknownNames(claims.name, "role", Object.keys(on), ["Acceptor", "Proposer", "Learner"]))
      const rules = changed(quorums)
      return [
        override(makeAcceptor(rules), on.Acceptor ?? {}, rules),
        override(makeProposer(quorums, patience, rules), on.Proposer ?? {}, rules),
        override(makeLearner(quorums, patience.poll, rules), on.Learner ?? {}, rules),
      ]
    },
  })
}
