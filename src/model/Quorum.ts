/**
 * Quorum sizes for each phase. Every phase-1 quorum must intersect every phase-2 quorum; that is all that safety needs
 * ("Flexible Paxos: Quorum Intersection Revisited", Howard, Malkhi and Spiegelman 2016, section 3).
 *
 * @module
 */
import { Effect, Schema } from "effect"
import type { NodeId } from "./NodeId.ts"

/** How many acceptors make a quorum in each phase. */
export interface Quorums {
  /** Promises needed to lead: from 1 to the number of acceptors. */
  readonly phase1: number
  /** Acceptances needed to choose a value: from 1 to the number of acceptors. */
  readonly phase2: number
}

/** These quorums are impossible, or two of them might not intersect, so that two values could be chosen. */
export class InvalidQuorums extends Schema.TaggedError<InvalidQuorums>()("InvalidQuorums", {
  acceptors: Schema.Int,
  phase1: Schema.Number,
  phase2: Schema.Number,
  problem: Schema.String,
}) {
  override get message(): string {
    return `quorums of ${this.phase1} (phase 1) and ${this.phase2} (phase 2) among ${this.acceptors} acceptors: ${this.problem}`
  }
}

/** More than half of the acceptors in both phases, so any two quorums intersect. */
export const majority = (acceptors: number): Quorums => {
  const size = Math.floor(acceptors / 2) + 1
  return { phase1: size, phase2: size }
}

/** Checks that every phase-1 quorum intersects every phase-2 quorum. */
export const flexible = (acceptors: number, quorums: Quorums): Effect.Effect<Quorums, InvalidQuorums> => {
  const refuse = (problem: string) => Effect.fail(new InvalidQuorums({ acceptors, ...quorums, problem }))
  for (const size of [quorums.phase1, quorums.phase2]) {
    if (!Number.isInteger(size) || size < 1 || size > acceptors) {
      return refuse(`each size must be a whole number from 1 to ${acceptors}`)
    }
  }
  return quorums.phase1 + quorums.phase2 > acceptors
    ? Effect.succeed(quorums)
    : refuse(`two quorums might not intersect; make the sizes add up to at least ${acceptors + 1}`)
}

/** Quorums as sets of nodes, for weights, grids and the like. Every set that elects must meet every set that chooses. */
export interface Sets {
  /** Whether these nodes are a quorum of phase 1. */
  readonly elects: (nodes: ReadonlyArray<NodeId>, members: ReadonlyArray<NodeId>) => boolean
  /** Whether these nodes are a quorum of phase 2. */
  readonly chooses: (nodes: ReadonlyArray<NodeId>, members: ReadonlyArray<NodeId>) => boolean
}
