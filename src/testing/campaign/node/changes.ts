/**
 * Orderly changes of the members and the protocol, one after the other.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Change } from "../../../model/Reconfiguration.ts"
import { pick } from "../chance.ts"
import { add, type Operator, replace } from "./Operator.ts"

/** Starts a node on an idle machine, and brings it into the cluster. */
export const join = (operator: Operator, node: NodeId, change: Change = add(node)): Effect.Effect<void> =>
  Effect.andThen(operator.deployment.start(node), operator.insist(change))

/** Makes one change that the cluster can bear. */
export const change = Effect.fnUntraced(function* (operator: Operator, protocols: ReadonlyArray<string>) {
  const { deployment, mix, spare } = operator
  const members = deployment.members()
  const [old, protocol] = [yield* pick(members), yield* pick(protocols)]
  // Only a cluster of three or more survives the loss of a member.
  const canShrink = members.length > (mix.canLose > 0 ? 3 : 1)
  yield* yield* pick([
    operator.insist({ _tag: "Protocol", protocol }),
    ...canShrink ? [operator.remove(old)] : [],
    ...spare === undefined ? [] : [
      join(operator, spare),
      Effect.andThen(join(operator, spare, replace(old, spare)), deployment.wipe(old)),
    ],
  ])
})
