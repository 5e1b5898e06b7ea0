/**
 * A protocol for a replicated log that has variants: protocols that differ from it in a rule, a handler, a message or a field.
 *
 * @module
 */
import { Struct } from "effect"
import type { AddedFields, AddedMessages, Explained } from "../../role/explained.ts"
import type * as Message from "../../role/Message.ts"
import { knownOptions, throwFirst, unknownOptions } from "../../role/mistakes.ts"
import type { Fields, Role } from "../../role/Role.ts"
import type { GenericRules, Keeping, Written } from "../../role/rules.ts"
import type { Additions, Extended, NoAdditions, Overrides, RuleChange, TimerOverrides } from "../../role/variants.ts"
import { changeRole, changeRules, differences } from "../../role/variants.ts"
import { type LogClaims, namesOfLog } from "../Claims.ts"
import type { Handling, LogRules } from "./Action.ts"
import type { Replaceable } from "./Engine.ts"
import * as LogProtocol from "./LogProtocol.ts"
import type { Kinds } from "./ordered/Definition.ts"
import type { ReplicaOptions } from "./settings.ts"
import type { LogState } from "./state.ts"

/** How a variant differs from its original. It keeps every claim that it does not state. `Timer` are the paper's own timers. */
export interface Changes<State, Receives extends Message.Any, Rules, Timer extends string = never>
  extends Pick<LogProtocol.LogProtocol, "name" | "leastToElect">, Partial<LogClaims> {
  /** Takes the rules of the original, and returns those that differ. */
  readonly rules?: RuleChange<Rules>
  /** Handlers that replace those of the original in every mode, also while a replica has no vote. */
  readonly on?: Overrides<State, Receives, Handling<State, Receives>, Rules>
  /** Handlers that replace those of the original's timers, in every mode too. */
  readonly onTimer?:
    & TimerOverrides<State, "Election" | "Heartbeat" | "Lease" | "Rejoin", Handling<State, Receives>, Rules>
    & TimerOverrides<State, Timer, Handling<State, Receives, Timer>, Rules>
}

/** A variant always gets the rule `spread` of its original, even where the type of the rules lets a literal leave it out. */
type Complete<Rules> = Rules & Required<Pick<Rules, keyof Rules & "spread">>

/**
 * The changes of a variant that adds the fields `F` and the messages `Own`.
 *
 * @internal
 */
interface ChangesWith<
  State,
  Receives extends Message.Any,
  Rules,
  Timer extends string,
  F extends Fields,
  Own extends Message.Any,
> extends Omit<Changes<Extended<State, F>, Receives | Own, Keeping<Complete<Rules>, LogState, F>, Timer>, "rules"> {
  /** Takes the rules of the original, and returns those that differ. They may use the added fields and messages. */
  readonly rules?: (original: Complete<Rules>) => Written<Complete<Rules>, LogState, F, Own>
}

/** A protocol with the types of its state, its messages and its rules. */
export interface Changeable<State extends object, Receives extends Message.Any, Rules, Timer extends string = never>
  extends LogProtocol.LogProtocol {
  readonly makeReplica: (options: ReplicaOptions) => Role<State, Receives>
  /** The rules of a replica with these settings. */
  readonly rulesOf: (options: ReplicaOptions) => Rules
  /** Another protocol, with these changes. One node can run both. */
  readonly variant: {
    <F extends Fields = Record<never, never>, const Messages extends Kinds = readonly []>(
      changes: Additions<F, Messages> & NoInfer<ChangesWith<State, Receives, Rules, Timer, F, Message.Of<Messages>>>,
    ): NoInfer<Changeable<Extended<State, F>, Receives | Message.Of<Messages>, Rules, Timer>>
    // These two serve programs in which the rules are a type parameter.
    <F extends Fields = Record<never, never>, const Messages extends Kinds = readonly []>(
      changes:
        & Additions<F, Messages>
        & NoInfer<Omit<Changes<Extended<State, F>, Receives | Message.Of<Messages>, Rules, Timer>, "rules">>
        & NoInfer<GenericRules<Rules, LogState, F, Message.Of<Messages>>>,
    ): NoInfer<Changeable<Extended<State, F>, Receives | Message.Of<Messages>, Rules, Timer>>
    (changes: NoAdditions & Changes<State, Receives, Rules, Timer>): Changeable<State, Receives, Rules, Timer>
    // This one explains a mistake.
    <
      F extends Fields,
      const Messages extends Kinds,
      GivenRules extends object,
      On extends object,
      OnTimer extends object,
    >(
      changes:
        & Additions<F, Messages>
        & Explained<
          GivenRules,
          On,
          OnTimer,
          ChangesWith<State, Receives, Rules, Timer, AddedFields<F>, AddedMessages<Messages>>
        >,
    ): Changeable<State, Receives, Rules, Timer>
  }
}

/** What makes such a protocol. */
export interface Definition<State extends Replaceable, Receives extends Message.Any, Rules>
  extends Omit<LogProtocol.Definition<State, Receives>, "makeReplica" | "rulesOf"> {
  /** The rules before any change. One rule reaches another through `final`, which has the changes. */
  readonly rulesOf: (options: ReplicaOptions, final: () => Rules) => Rules
  readonly replicaOf: (rules: Rules) => Role<State, Receives>
}

const optionsOfVariant = ["name", ...differences, "leastToElect", ...namesOfLog]

/** The protocol whose replicas follow these rules. */
export const make = <
  State extends Replaceable,
  Receives extends Message.Any,
  Rules extends Pick<LogRules<State>, "isOrdered" | "ballotOf" | "enter">,
>({ replicaOf, rulesOf: open, ...stated }: Definition<State, Receives, Rules>): Changeable<State, Receives, Rules> => {
  const rulesOf = (options: ReplicaOptions): Rules => {
    const rules: Rules = open(options, () => rules)
    return rules
  }
  const makeReplica = (options: ReplicaOptions) => replicaOf(rulesOf(options))
  const variant = (changes: Additions<Fields, Kinds> & Changes<State, Receives, Rules>): object => {
    const claims = Struct.omit(changes, differences)
    const changed = changeRole(changes)
    return make<State, Receives, Rules>({
      ...stated,
      ...knownOptions(claims, optionsOfVariant),
      rulesOf: (options, final) => changeRules(claims.name, open(options, final), changes.rules),
      replicaOf: (rules) => {
        throwFirst(unknownOptions(claims.name, claims, optionsOfVariant))
        return changed(replicaOf(rules), rules)
      },
    })
  }
  return {
    ...LogProtocol.make({ ...stated, makeReplica, rulesOf }),
    makeReplica,
    rulesOf,
    // Only the caller knows the fields and the messages that its handlers were checked against.
    variant: variant as Changeable<State, Receives, Rules>["variant"],
  }
}
