/**
 * Replicas that start on an empty disk, with the option `founds` or `rejoin`.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { runStep } from "../../role/runStep.ts"
import type { Delay } from "../../role/Step.ts"
import type { Engine } from "./Engine.ts"
import type { ReplicaOptions } from "./ReplicaOptions.ts"

/** When a replica without a vote asks the others again. Founders start at about the same time, so they ask often. */
export const askAgainAfter = ({ electionTimeout, founds, heartbeatMs }: ReplicaOptions): Delay =>
  founds ? { minMs: heartbeatMs, maxMs: heartbeatMs } : electionTimeout

/** Starts a replica on an empty disk, apart from any node, and tells whether it has a vote at once. */
export const votesAtOnce = ({ role }: Engine, members: ReadonlyArray<NodeId>, node: NodeId): boolean => {
  const self = Address.make(node, role.name)
  const step = { self, members, from: self, outputs: [], randomInt: () => 0 }
  return runStep(role, role.initial({ self, members }), { _tag: "Start" }, step).whole
}
