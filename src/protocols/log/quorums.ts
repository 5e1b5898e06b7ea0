/**
 * Whether some members are a quorum. Sizes decide, unless the rules have quorums of their own.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import type { Sets } from "../../model/Quorum.ts"
import type { StepContext } from "../../role/Step.ts"
import type { ReplicaOptions } from "./settings.ts"

/** The part of the rules that says what a quorum is. */
export interface Counting extends Pick<ReplicaOptions, "quorums">, Partial<Sets> {}

/** Whether these members suffice to elect a leader. */
export const elects = (nodes: ReadonlyArray<NodeId>, { members }: StepContext, rules: Counting): boolean =>
  rules.elects?.(nodes, members) ?? nodes.length >= rules.quorums.phase1

/** Whether these members suffice to choose a slot, or to confirm a leader. */
export const chooses = (nodes: ReadonlyArray<NodeId>, { members }: StepContext, rules: Counting): boolean =>
  rules.chooses?.(nodes, members) ?? nodes.length >= rules.quorums.phase2

/** Whether this replica needs another member's vote to lead. */
export const needsVotes = (context: StepContext, rules: Counting): boolean =>
  !elects([context.self.node], context, rules)

/** Quorums by the sizes in the final rules, which a variant may have changed. */
export const bySize = (rules: () => Counting): Sets => ({
  elects: (nodes) => nodes.length >= rules().quorums.phase1,
  chooses: (nodes) => nodes.length >= rules().quorums.phase2,
})

/**
 * Whether there are two members, and every quorum takes both. Nobody leads there without the other, so a member that
 * recovers from a lost disk follows and votes for its peer from the start. The README says why that is safe.
 */
export const isPair = ({ members }: StepContext, { quorums }: ReplicaOptions): boolean =>
  members.length === 2 && quorums.phase1 === 2 && quorums.phase2 === 2
