/**
 * PBFT as a value.
 *
 * @module
 */
import { Effect, Layer } from "effect"
import { throwFirst, unknownOptions } from "../../role/mistakes.ts"
import type { Role } from "../../role/Role.ts"
import { changeRules, override, type Overrides, type RuleChange } from "../../role/variants.ts"
import { type LogClaims, maxLiars, namesOfLog, usualOfLog } from "../Claims.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import { ReplicatedLog } from "../ReplicatedLog.ts"
import { type Action, type Between, type Local, type PbftRules, role, type Settings } from "./Action.ts"
import { make, settled } from "./layer.ts"
import { replicaOf, rulesOf } from "./replica.ts"
import type { State } from "./state.ts"

/** How a variant differs from its original. It keeps every claim that it does not state. */
export interface Changes extends Partial<LogClaims> {
  readonly name: string
  /** Takes the rules of the original, and returns those that differ. */
  readonly rules?: RuleChange<PbftRules>
  /** Handlers that replace those of the original. They also get the messages of members that the replica ignores. */
  readonly on?: Overrides<State, Between | Local, Action, PbftRules>
}

/** PBFT, or a variant of it. */
export interface Pbft extends LogProtocol {
  readonly makeReplica: (settings: Settings) => Role<State, Between | Local>
  /** The rules of a replica with these settings. */
  readonly rulesOf: (settings: Settings) => PbftRules
  /** Another protocol, with these changes. */
  readonly variant: (changes: Changes) => Pbft
}

const protocolOf = (
  claims: LogClaims & { readonly name: string },
  rulesOf: Pbft["rulesOf"],
  replicaOf: (rules: PbftRules) => Role<State, Between | Local>,
): Pbft => {
  const makeReplica = (settings: Settings) => replicaOf(rulesOf(settings))
  const protocol = { ...claims, makeReplica }
  return {
    ...protocol,
    kind: "log",
    madeOf: makeReplica,
    latest: `${role}.view/`,
    check: (options) => Effect.asVoid(settled(protocol, options)),
    make: (options) => make(protocol, options),
    layer: (options) => Layer.effect(ReplicatedLog, make(protocol, options)),
    engineOf: () => {
      throw new TypeError(`${claims.name} has fixed members, and cannot run in views: they trust every member`)
    },
    rulesOf,
    variant: ({ on = {}, rules: change, ...stated }) => {
      throwFirst(unknownOptions(stated.name, stated, ["name", "rules", "on", ...namesOfLog]))
      return protocolOf(
        { ...claims, ...stated },
        (settings) => changeRules(stated.name, rulesOf(settings), change),
        (rules) => override(replicaOf(rules), on, rules),
      )
    },
  }
}

/** Practical Byzantine Fault Tolerance (Castro and Liskov, 1999). Of 3f + 1 members, f may do anything. */
export const pbft: Pbft = protocolOf(
  {
    ...usualOfLog({}),
    name: "pbft",
    sizes: { least: 4, most: Infinity },
    bears: ["crash", "omission", "timing", "response", "arbitrary"],
    nodesThatMayFail: maxLiars,
    flexibleQuorums: false,
    firstLeader: 0,
    reads: "custom",
  },
  rulesOf,
  replicaOf,
)
