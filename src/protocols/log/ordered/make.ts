/**
 * Makes the protocol of an ordered log from what its paper says.
 *
 * @module
 */
import { Struct } from "effect"
import type * as Message from "../../../role/Message.ts"
import { knownOptions } from "../../../role/mistakes.ts"
import type { Fields } from "../../../role/Role.ts"
import { changeRules } from "../../../role/variants.ts"
import { namesOfLog } from "../../Claims.ts"
import * as Changeable from "../Changeable.ts"
import type { Behaviour, Declarations, Internal, Kinds, Rules, State } from "./Definition.ts"
import { type Erased, programOf, replicaOf, roleNameOf, usualRules } from "./replica.ts"

/**
 * Makes a log whose followers take entries in order. It has heartbeats, reads, snapshots, hand-overs and recovery from a
 * lost disk, so it can be deployed. Its role and its disk are named after it: `"my-log"` gives `MyLog`.
 *
 * It throws nothing. A mistake in the definition is refused when the first replica is made, as `main` does at once.
 *
 * @example
 * ```ts
 * import { OrderedLog } from "@synod/synod/protocols"
 * import { Role } from "@synod/synod/role"
 *
 * const fixed = OrderedLog.make({
 *   name: "fixed",
 *   failOver: false,
 *   rules: ({ quorums }) => ({ quorums: { ...quorums, phase1: 1 } }),
 *   stand: (state, context, rules) =>
 *     context.self.node === context.members[0]
 *       ? OrderedLog.lead({ ...state, round: state.round + 1 }, context, rules)
 *       : Role.ignore(state),
 * })
 * ```
 */
export function make<
  const Round extends string = "round",
  F extends Fields = Record<never, never>,
  const Messages extends Kinds = readonly [],
  const Modes extends Kinds = readonly [],
  const Timer extends string = never,
  OwnRules = unknown,
>(
  definition:
    & Declarations<Round, F, Messages, Modes, Timer, OwnRules>
    & NoInfer<
      Behaviour<
        State<Round, F, Message.Of<Modes>>,
        Message.Of<Messages>,
        Timer,
        Rules<State<Round, F, Message.Of<Modes>>, Message.Of<Messages>> & OwnRules
      >
    >,
): NoInfer<
  Changeable.Changeable<
    State<Round, F, Message.Of<Modes>>,
    Internal<Message.Of<Messages>>,
    Rules<State<Round, F, Message.Of<Modes>>, Message.Of<Messages>> & OwnRules,
    Timer
  >
>
/** Only the caller knows the types that its handlers were checked against. */
export function make(checked: object): object {
  const definition = checked as Erased
  const { ownRules, round = "round", rules: change, stand, ...rest } = definition
  const declared = Struct.omit(rest, ["on", "onTimer", "onDrained", "onStart", "modes"])
  const claims = Struct.omit(declared, ["state", "messages", "ownModes", "timers", "unchecked"])
  const { name } = claims
  return Changeable.make({
    // A member without a disk needs an answer from every other member, so two of them would wait for each other.
    disksThatMayBeLost: (members) => members > 1 && claims.failOver !== false ? 1 : 0,
    ...knownOptions(claims, ["name", "leastToElect", ...namesOfLog]),
    latest: `${roleNameOf(definition)}.${round}/`,
    rulesOf: (options, final: () => Rules<State>): Rules<State> =>
      changeRules(
        name,
        {
          ...usualRules(round, options, final),
          ...ownRules,
          stand: (state, context) => programOf("stand", stand(state, context, final())),
        },
        change,
        definition.unchecked,
      ),
    replicaOf: (rules: Rules<State>) => replicaOf(definition)(rules),
  })
}
