/**
 * The rules of an ordered log, unless its paper says otherwise. A leadership is a round with one leader.
 *
 * @module
 */
import { become } from "../../../role/Command.ts"
import { ignore } from "../../../role/Role.ts"
import { bySize } from "../quorums.ts"
import type { ReplicaOptions } from "../ReplicaOptions.ts"
import { learn } from "./appending.ts"
import type { Rules, State } from "./Definition.ts"
import { nextMode } from "./rejoin.ts"
import { endsWithOwnEntry, sendToAll } from "./replicating.ts"
import { extentOf, isAtLeast, noMatch } from "./state.ts"

/** The usual rules of a replica that keeps its latest round in the field `name`. Only the election has no default. */
export const usualRules = (
  name: "round",
  options: ReplicaOptions,
  final: () => Rules<State>,
): Omit<Rules<State>, "stand"> => ({
  ...options,
  ...bySize(final),
  isOrdered: true,
  compare: ({ round }, state) => round - state[name],
  ballotOf: (state, { self }) => ({ round: state[name], node: self.node }),
  enter: (state, { round }) => ({ ...state, ...noMatch, [name]: round }),
  become: (state, mode) => become(state, nextMode(state, mode)),
  refuse: ignore,
  learn: (state, _, chosen) => learn(state, chosen),
  question: (state) => {
    const { end, round } = extentOf(state)
    return { first: end, round }
  },
  wouldVote: (state, { first, round = 0 }) => isAtLeast({ round, end: first }, extentOf(state)),
  spendVote: (state) => state,
  spread: (state, append, situation) => sendToAll(state, append, situation, final()),
  commits: endsWithOwnEntry,
})
