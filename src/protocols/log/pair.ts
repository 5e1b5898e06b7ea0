/**
 * Clusters of two members. Nobody leads there without the other, so a member that recovers from a lost disk cannot wait for
 * a leader. It follows and votes for its peer from the start. The README says why that is safe.
 *
 * @module
 */
import type { Situation } from "../../role/Step.ts"
import type { ReplicaOptions } from "./ReplicaOptions.ts"

/** Whether there are two members, and every quorum takes both. */
export const isPair = ({ members }: Situation, { quorums }: ReplicaOptions): boolean =>
  members.length === 2 && quorums.phase1 === 2 && quorums.phase2 === 2
