/**
 * The number of nodes and the quorums of a day, for protocols of the Paxos family.
 *
 * @module
 */
import { Effect } from "effect"
import * as Quorum from "../../model/Quorum.ts"
import { oneOf } from "./chance.ts"
import type { Minority } from "./Subject.ts"

/** The sizes of a day, and what happens to the minority after its last fault. */
export interface Sizes {
  readonly nodes: number
  readonly quorums: Quorum.Quorums
  readonly minority: Minority
}

/** Draws the sizes of a day with this many nodes. */
export const sizesOf: (nodes: number) => Effect.Effect<Sizes> = Effect.fnUntraced(function* (nodes) {
  const usual = Quorum.majority(nodes)
  const minority = yield* oneOf<Minority>("recovers too", "is down", "is cut off")
  // If only a majority is left, no quorum may be larger than it.
  if (minority !== "recovers too") return { nodes, quorums: usual, minority }
  const flexible = (phase1: number): Quorum.Quorums => ({ phase1, phase2: nodes + 1 - phase1 })
  const larger = Math.min(usual.phase1 + 1, nodes)
  return { nodes, quorums: yield* oneOf(usual, usual, flexible(1), flexible(larger), flexible(nodes)), minority }
})
