/**
 * The number of nodes and the quorums of a day, and the faults that they allow, by the claims of its protocol.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import * as Quorum from "../../model/Quorum.ts"
import type { Claims } from "../../protocols/Claims.ts"
import { oneOf } from "./chance.ts"
import { drawNodeCountWithin } from "./nodeCount.ts"
import type { Minority } from "./Subject.ts"

/** The sizes of a day, and what happens to the minority after its last fault. */
export interface Sizes {
  readonly nodes: number
  readonly quorums: Quorum.Quorums
  readonly minority: Minority
}

/** Draws the sizes of a day. It has one of the `usual` numbers of nodes, or the nearest that the protocol works with. */
export const drawSizes: (claims: Claims, usual: readonly [number, ...ReadonlyArray<number>]) => Effect.Effect<Sizes> =
  Effect.fnUntraced(function* (claims, counts) {
    const nodes = yield* drawNodeCountWithin(claims, counts)
    const usual = Quorum.majority(nodes)
    const cutOff = claims.bears.includes("omission") ? "is cut off" : "is down"
    const minority = yield* oneOf<Minority>("recovers too", "is down", cutOff)
    // If only a majority is left, no quorum may be larger than it.
    if (minority !== "recovers too" || !claims.flexibleQuorums) return { nodes, quorums: usual, minority }
    const flexible = (phase1: number): Quorum.Quorums => ({ phase1, phase2: nodes + 1 - phase1 })
    const larger = Math.min(usual.phase1 + 1, nodes)
    return { nodes, quorums: yield* oneOf(usual, usual, flexible(1), flexible(larger), flexible(nodes)), minority }
  })

/** How many nodes may be gone for good on a day of these sizes. */
export const spareOf = (claims: Claims, { nodes, quorums }: Pick<Sizes, "nodes" | "quorums">): number => {
  const claimed = Math.min(claims.nodesThatMayFail(nodes), nodes - 1)
  const largest = Math.max(quorums.phase1, quorums.phase2)
  return largest > Quorum.majority(nodes).phase1 ? Math.min(claimed, nodes - largest) : claimed
}

/** The members that must always come back with their disks: those that may lead a protocol without fail-over. */
export const neededOf = ({ failOver, firstLeader }: Claims, members: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> =>
  failOver ? [] : members.filter((_, index) => typeof firstLeader !== "number" || index === firstLeader)
