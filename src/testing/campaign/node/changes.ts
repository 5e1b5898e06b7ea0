/**
 * Orderly changes of the members and the protocol, one after the other.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Change } from "../../../model/Reconfiguration.ts"
import { needsViewService } from "../../../serve/protocols.ts"
import { pick } from "../chance.ts"
import { add, type Operator, replace } from "./Operator.ts"
import { protocolsOf, type Software } from "./software.ts"

/** Starts a node on an idle machine, and brings it into the cluster. */
export const join = (operator: Operator, node: NodeId, change: Change = add(node)): Effect.Effect<void> =>
  Effect.andThen(operator.deployment.start(node), operator.insist(change))

/** Makes one change that the cluster can bear, by the claims of its first protocol. The others bear as much. */
export const change = Effect.fnUntraced(function* (operator: Operator, software: Software) {
  const { deployment, mix, spare } = operator
  const { nodesThatMayFail, sizes } = software.protocol
  const known = protocolsOf(software)
  const protocols = known.map(({ name }) => name).filter((name) => !needsViewService(known, name))
  const members = deployment.members()
  const [old, protocol] = [yield* pick(members), yield* pick(protocols)]
  const canShrink = members.length > sizes.least && nodesThatMayFail(members.length - 1) >= mix.canLose
  yield* yield* pick([
    operator.insist({ _tag: "Protocol", protocol }),
    ...canShrink ? [operator.remove(old)] : [],
    ...spare === undefined ? [] : [
      ...members.length < sizes.most ? [join(operator, spare)] : [],
      Effect.andThen(join(operator, spare, replace(old, spare)), deployment.wipe(old)),
    ],
  ])
})
