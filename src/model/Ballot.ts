/**
 * Proposal numbers. They are totally ordered, and each belongs to one node ("Paxos Made Simple", Lamport 2001, sections
 * 2.2 and 2.5).
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "./NodeId.ts"

/**
 * A proposal number. Ballots are compared by round, then by node, so no two nodes share one. The Schema rejects a
 * round that is NaN, negative, fractional or unsafe.
 */
export const Ballot = Schema.Struct({
  /** Proposers start at round 1. Round 0 comes before every proposal. */
  round: Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)),
  node: NodeId,
})
export type Ballot = typeof Ballot.Type

/** Lower than any ballot that a node can propose. */
export const zero: Ballot = { round: 0, node: NodeId.make("0") }

/** Negative if `a` is lower than `b`, 0 if they are equal, and positive if `a` is higher. */
export const compare = (a: Ballot, b: Ballot): number =>
  a.round !== b.round ? a.round - b.round : a.node < b.node ? -1 : a.node > b.node ? 1 : 0

/** Whether `a` is lower than `b`. */
export const isLessThan = (a: Ballot, b: Ballot): boolean => compare(a, b) < 0

/** Whether `a` is higher than `b`. */
export const isGreaterThan = (a: Ballot, b: Ballot): boolean => compare(a, b) > 0

/** Whether both have the same round and the same node. */
export const equals = (a: Ballot, b: Ballot): boolean => compare(a, b) === 0

/** The higher of two ballots. */
export const max = (a: Ballot, b: Ballot): Ballot => isLessThan(a, b) ? b : a

/** The lowest ballot of `node` in a higher round than `ballot`'s. */
export const above = (ballot: Ballot, node: NodeId): Ballot => ({ round: ballot.round + 1, node })

/** Formats a ballot: `3.a` is round 3 of node `a`. */
export const format = (ballot: Ballot): string => `${ballot.round}.${ballot.node}`
