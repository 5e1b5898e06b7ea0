/**
 * Paxos and its variants on a node, behind the `Consensus` interface.
 *
 * @module
 */
import { Struct } from "effect"
import type { Quorums } from "../../model/Quorum.ts"
import type { AddedFields, AddedMessages, Explained } from "../../role/explained.ts"
import type * as Message from "../../role/Message.ts"
import { knownOptions, throwFirst, unknownNames, unknownOptions } from "../../role/mistakes.ts"
import type { Fields } from "../../role/Role.ts"
import type { GenericRules, Written } from "../../role/rules.ts"
import type { Program } from "../../role/Step.ts"
import type { Additions, Extended, NoAdditions, Overrides, RuleChange, TimerOverrides } from "../../role/variants.ts"
import { changeRole, changeRules, differences } from "../../role/variants.ts"
import { type Claims, names } from "../Claims.ts"
import * as ConsensusProtocol from "../consensus/ConsensusProtocol.ts"
import type { Accept, Accepted, Ask, Decided, Learn, Nack, Prepare, Promise, Propose } from "./messages.ts"
import * as Roles from "./roles.ts"
import type { AcceptorState, LearnerState, PaxosRules, ProposerState, Replication } from "./roles.ts"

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

/**
 * How a variant differs from Paxos. It keeps every claim that it does not state. `A`, `P` and `L` are the states of its
 * roles, and `M` the messages that it adds.
 */
export interface Changes<A = AcceptorState, P = ProposerState, L = LearnerState, M extends Message.Any = never>
  extends Partial<Claims> {
  readonly name: string
  /** Takes the rules of Paxos, and returns those that differ. */
  readonly rules?: RuleChange<PaxosRules & Replication>
  /** The handlers that differ, by role. */
  readonly on?: {
    readonly Acceptor?: Handlers<A, Prepare | Accept | Ask | M, Promise | Nack | Accepted | M>
    readonly Proposer?: Handlers<P, Propose | Promise | Nack | Decided | M, Prepare | Accept | Learn | M, "Retry">
    readonly Learner?: Handlers<L, Accepted | Learn | M, Ask | Propose | Decided | M, "Poll", Decided>
  }
  /** The handlers of timers that differ, by role. */
  readonly onTimer?: {
    readonly Proposer?: OnTimer<P, Prepare | Accept | Learn | M, "Retry">
    readonly Learner?: OnTimer<L, Ask | Propose | Decided | M, "Poll", Decided>
  }
}

/** The messages and the fields that a variant adds. */
export interface Added<A extends Fields, P extends Fields, L extends Fields, Messages> {
  /** Every role may send them. Each needs a handler in some role. */
  readonly messages?: Messages
  /** Further fields, by role. */
  readonly state?: {
    readonly Acceptor?: Additions<A, readonly []>["state"]
    readonly Proposer?: Additions<P, readonly []>["state"]
    readonly Learner?: Additions<L, readonly []>["state"]
  }
}

/**
 * The changes of a variant that adds the fields `A`, `P` and `L`, and the messages `Own`.
 *
 * @internal
 */
interface ChangesWith<A extends Fields, P extends Fields, L extends Fields, Own extends Message.Any>
  extends
    Omit<Changes<Extended<AcceptorState, A>, Extended<ProposerState, P>, Extended<LearnerState, L>, Own>, "rules"> {
  /** Takes the rules of Paxos, and returns those that differ. `spread` may use the added fields and messages. */
  readonly rules?: (original: PaxosRules & Replication) => Written<PaxosRules & Replication, ProposerState, P, Own>
}

/** @internal */
type Kinds = ReadonlyArray<Message.Kind>

const optionsOfVariant = ["name", ...differences, ...names]

/** Paxos with these changes, as a protocol of its own. */
export const variant: {
  <
    A extends Fields = Record<never, never>,
    P extends Fields = Record<never, never>,
    L extends Fields = Record<never, never>,
    const Messages extends Kinds = readonly [],
  >(
    changes: Added<A, P, L, Messages> & NoInfer<ChangesWith<A, P, L, Message.Of<Messages>>>,
  ): ConsensusProtocol.ConsensusProtocol
  // These two take the type `Changes`.
  <
    A extends Fields = Record<never, never>,
    P extends Fields = Record<never, never>,
    L extends Fields = Record<never, never>,
    const Messages extends Kinds = readonly [],
  >(
    changes:
      & Added<A, P, L, Messages>
      & NoInfer<
        & Omit<ChangesWith<A, P, L, Message.Of<Messages>>, "rules">
        & GenericRules<PaxosRules & Replication, ProposerState, P, Message.Of<Messages>>
      >,
  ): ConsensusProtocol.ConsensusProtocol
  (changes: NoAdditions & Changes): ConsensusProtocol.ConsensusProtocol
  // This one explains a mistake.
  <
    A extends Fields,
    P extends Fields,
    L extends Fields,
    const Messages extends Kinds,
    GivenRules extends object,
    On extends object,
    OnTimer extends object,
  >(
    changes:
      & Added<A, P, L, Messages>
      & Explained<
        GivenRules,
        On,
        OnTimer,
        ChangesWith<AddedFields<A>, AddedFields<P>, AddedFields<L>, AddedMessages<Messages>>,
        ["role"]
      >,
  ): ConsensusProtocol.ConsensusProtocol
} = (checked: object): ConsensusProtocol.ConsensusProtocol => {
  // Only the caller knows the fields and the messages that its handlers were checked against.
  const changes = checked as Added<Fields, Fields, Fields, readonly []> & Changes
  const { messages, name, on = {}, onTimer = {}, rules: change, state = {} } = changes
  const claims = Struct.omit(changes, differences)
  const changeOf = (role: keyof typeof on, onTimer?: object) =>
    changeRole({ name, messages, state: state[role], on: on[role], onTimer }, {
      ...on.Acceptor,
      ...on.Proposer,
      ...on.Learner,
    })
  const changed = (quorums: Quorums): PaxosRules & Replication => changeRules(name, Roles.rulesOf(quorums), change)
  return ConsensusProtocol.make({
    ...paxos,
    ...knownOptions(claims, optionsOfVariant),
    setsOf: changed,
    makeRoles: ({ patience, quorums }) => {
      throwFirst(unknownOptions(name, changes, optionsOfVariant))
      throwFirst(unknownNames(name, "role", Object.keys({ ...on, ...state }), ["Acceptor", "Proposer", "Learner"]))
      throwFirst(unknownNames(name, "role with a timer", Object.keys(onTimer), ["Proposer", "Learner"]))
      const rules = changed(quorums)
      return [
        changeOf("Acceptor")(Roles.makeAcceptor(rules), rules),
        changeOf("Proposer", onTimer.Proposer)(Roles.makeProposer(quorums, patience, rules), rules),
        changeOf("Learner", onTimer.Learner)(Roles.makeLearner(quorums, patience.poll, rules), rules),
      ]
    },
  })
}
