/**
 * The operator's accidents. Each one ends with its cure, and leaves a healthy cluster.
 *
 * @module
 */
import { Effect } from "effect"
import { pick } from "../../chance.ts"
import type { Accident } from "../Mix.ts"
import type { Operator } from "../Operator.ts"
import { corrected, interrupted } from "./commands.ts"
import { fullNode } from "./fullNode.ts"
import { upgrade } from "./lastRelease.ts"
import { longAbsence } from "./longAbsence.ts"
import { oldCopy } from "./oldCopy.ts"
import { reusedAddress, secondCluster } from "./strangers.ts"

const byKind: { readonly [kind in Accident["kind"]]: (operator: Operator, accident: Accident) => Effect.Effect<void> } =
  {
    "old copy of a stopped node": oldCopy("stopped"),
    "old copy of a running node": oldCopy("running"),
    "reused address": reusedAddress,
    "second cluster": secondCluster,
    "last release": upgrade,
    "interrupted command": interrupted,
    "corrected command": corrected,
    "full node": fullNode,
    "long absence": longAbsence,
  }

/** Lets an accident happen once, and cures it. */
export const happen = Effect.fnUntraced(function* (operator: Operator, accident: Accident) {
  const members = operator.deployment.members()
  const node = members.includes(accident.node) ? accident.node : yield* pick(members)
  yield* operator.during(`${accident.kind}: ${node}`, [node], byKind[accident.kind](operator, { ...accident, node }))
})
