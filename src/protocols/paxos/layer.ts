/**
 * Paxos and its variants on a node, behind the `Consensus` interface.
 *
 * @module
 */
import type { Quorums } from "../../model/Quorum.ts"
import type * as Message from "../../role/Message.ts"
import { knownOptions, throwFirst, unknownNames, unknownOptions } from "../../role/mistakes.ts"
import type { Program } from "../../role/Step.ts"
import { changeRules, override, type Overrides, type RuleChange, type TimerOverrides } from "../../role/variants.ts"
import { type Claims, names } from "../Claims.ts"
import * as ConsensusProtocol from "../consensus/ConsensusProtocol.ts"
import type { Accept, Accepted, Ask, Decided, Learn, Nack, Prepare, Promise, Propose } from "./messages.ts"
import * as Roles from "./roles.ts"
import type { AcceptorState, LearnerState, PaxosRules, ProposerState } from "./roles.ts"

export type { Options, Refused } from "../Roles.ts"

/** Paxos as a value. Every member is a proposer, an acceptor and a learner. */
export const paxos: ConsensusProtocol.ConsensusProtocol = ConsensusProtocol.make({
  name: "paxos",
  makeRoles: ({ patience, quorums }) => Roles.makeRoles(quorums, patience),
})

/** Starts a Paxos node and returns its `Consensus`. The node stops when the scope closes. */
export const make: ConsensusProtocol.ConsensusProtocol["make"] = paxos.make

/**
 * Starts a Paxos node and provides its `Consensus`.
 *
 * @example
 * ```ts
 * import { Consensus, Paxos } from "@synod/synod/protocols"
 * import { NodeId } from "@synod/synod/role"
 * import { Network, Storage } from "@synod/synod/serve"
 * import { Effect, Layer } from "effect"
 *
 * const id = NodeId.NodeId.make("a")
 * const node = Paxos.layer({ id, members: [id] }).pipe(Layer.provide([Network.layerMemory(), Storage.layerMemory()]))
 *
 * const lunch = Effect.flatMap(Consensus, ({ propose }) => propose("lunch", "pizza")).pipe(Effect.provide(node))
 * ```
 */
export const layer: ConsensusProtocol.ConsensusProtocol["layer"] = paxos.layer

/** Handlers that replace those of one role, in every mode. */
export type Handlers<State, Receives extends Message.Any, Sends, Timer = never, Emits = never> = Overrides<
  State,
  Receives,
  Program<State, Sends, Timer, Emits>,
  PaxosRules
>

/** Handlers that replace those of one role's timers. */
export type OnTimer<S, M, T extends string, E = never> = TimerOverrides<S, T, Program<S, M, T, E>, PaxosRules>

/** How a variant differs from Paxos. It keeps every claim that it does not state. */
export interface Changes extends Partial<Claims> {
  readonly name: string
  /** Takes the rules of Paxos, and returns those that differ. */
  readonly rules?: RuleChange<PaxosRules>
  /** The handlers that differ, by role. */
  readonly on?: {
    readonly Acceptor?: Handlers<AcceptorState, Prepare | Accept | Ask, Promise | Nack | Accepted>
    readonly Proposer?: Handlers<ProposerState, Propose | Promise | Nack | Decided, Prepare | Accept | Learn, "Retry">
    readonly Learner?: Handlers<LearnerState, Accepted | Learn, Ask | Propose | Decided, "Poll", Decided>
  }
  /** The handlers of timers that differ, by role. */
  readonly onTimer?: {
    readonly Proposer?: OnTimer<ProposerState, Prepare | Accept | Learn, "Retry">
    readonly Learner?: OnTimer<LearnerState, Ask | Propose | Decided, "Poll", Decided>
  }
}

const optionsOfVariant = ["name", "rules", "on", "onTimer", ...names]

/** Paxos with these changes, as a protocol of its own. */
export const variant = (changes: Changes): ConsensusProtocol.ConsensusProtocol => {
  const { on = {}, onTimer = {}, rules: change, ...claims } = changes
  const changed = (quorums: Quorums): PaxosRules => changeRules(claims.name, Roles.rulesOf(quorums), change)
  return ConsensusProtocol.make({
    ...paxos,
    ...knownOptions(claims, optionsOfVariant),
    setsOf: changed,
    makeRoles: ({ patience, quorums }) => {
      throwFirst(unknownOptions(claims.name, changes, optionsOfVariant))
      throwFirst(unknownNames(claims.name, "role", Object.keys(on), ["Acceptor", "Proposer", "Learner"]))
      throwFirst(unknownNames(claims.name, "role with a timer", Object.keys(onTimer), ["Proposer", "Learner"]))
      const rules = changed(quorums)
      return [
        override(Roles.makeAcceptor(rules), on.Acceptor ?? {}, rules),
        override(Roles.makeProposer(quorums, patience, rules), on.Proposer ?? {}, rules, onTimer.Proposer),
        override(Roles.makeLearner(quorums, patience.poll, rules), on.Learner ?? {}, rules, onTimer.Learner),
      ]
    },
  })
}
