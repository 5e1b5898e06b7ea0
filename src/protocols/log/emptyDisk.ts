/**
 * Whether a protocol heeds the options `founds` and `rejoin`.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { runStep } from "../../role/runStep.ts"
import type { Engine } from "./Engine.ts"

/** Starts a replica on an empty disk, apart from any node, and tells whether it has a vote at once. */
export const votesAtOnce = ({ role }: Engine, members: ReadonlyArray<NodeId>, node: NodeId): boolean => {
  const self = Address.make(node, role.name)
  const step = { self, members, from: self, outputs: [], randomInt: () => 0 }
  return runStep(role, role.initial({ self, members }), { _tag: "Start" }, step).whole
}
