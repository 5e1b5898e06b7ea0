/**
 * A protocol for a replicated log that has variants: protocols that differ from it in a rule or a handler.
 *
 * @module
 */
import type * as Message from "../../role/Message.ts"
import { knownOptions, throwFirst, unknownOptions } from "../../role/mistakes.ts"
import type { Role } from "../../role/Role.ts"
import { changeRules, override, type Overrides, type RuleChange } from "../../role/variants.ts"
import { type LogClaims, namesOfLog } from "../Claims.ts"
import type { Handling, LogRules } from "./Action.ts"
import type { Replaceable } from "./Engine.ts"
import * as LogProtocol from "./LogProtocol.ts"
import type { ReplicaOptions } from "./settings.ts"

/** How a variant differs from its original. It keeps every claim that it does not state. */
export interface Changes<State, Receives extends Message.Any, Rules>
  extends Pick<LogProtocol.LogProtocol, "name" | "leastToElect">, Partial<LogClaims> {
  /** Takes the rules of the original, and returns those that differ. */
  readonly rules?: RuleChange<Rules>
  /** Handlers that replace those of the original in every mode, also while a replica has no vote. */
  readonly on?: Overrides<State, Receives, Handling<State, Receives>, Rules>
}

/** A protocol with the types of its state, its messages and its rules. */
export interface Changeable<State extends object, Receives extends Message.Any, Rules> extends LogProtocol.LogProtocol {
  readonly makeReplica: (options: ReplicaOptions) => Role<State, Receives>
  /** The rules of a replica with these settings. */
  readonly rulesOf: (options: ReplicaOptions) => Rules
  /** Another protocol, with these changes. One node can run both. */
  readonly variant: (changes: Changes<State, Receives, Rules>) => Changeable<State, Receives, Rules>
}

/** What makes such a protocol. */
export interface Definition<State extends Replaceable, Receives extends Message.Any, Rules>
  extends Omit<LogProtocol.Definition<State, Receives>, "makeReplica" | "rulesOf"> {
  /** The rules before any change. One rule reaches another through `final`, which has the changes. */
  readonly rulesOf: (options: ReplicaOptions, final: () => Rules) => Rules
  readonly replicaOf: (rules: Rules) => Role<State, Receives>
}

const optionsOfVariant = ["name", "rules", "on", "leastToElect", ...namesOfLog]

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
  return {
    ...LogProtocol.make({ ...stated, makeReplica, rulesOf }),
    makeReplica,
    rulesOf,
    variant: ({ on = {}, rules: change, ...claims }) =>
      make({
        ...stated,
        ...knownOptions(claims, optionsOfVariant),
        rulesOf: (options, final) => changeRules(claims.name, open(options, final), change),
        replicaOf: (rules) => {
          throwFirst(unknownOptions(claims.name, claims, optionsOfVariant))
          return override(replicaOf(rules), on, rules)
        },
      }),
  }
}
