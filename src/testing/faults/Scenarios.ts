/**
 * The scenarios of "Twins: BFT systems made robust" (Bano and others, OPODIS 2021): every way to split the nodes and their
 * twins into two parts, three times in a row.
 *
 * The paper changes the partition with each view. These schedules know no protocol, so they go by time. Between two
 * partitions nobody reaches anybody, until all nodes have given up their leader.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import { twinOf } from "../../model/twin.ts"
import type { Schedule, Strike } from "./Schedule.ts"

/** How many partitions follow each other. */
export const rounds = 3

/** With an election timeout of up to a second: time to pass over a leader in the other part, and to decide. */
const partitionMs = 2500

/** Longer than an election timeout. */
const silenceMs = 1200

/** The round that runs at this time, from 0. It is `rounds` or more once the last partition has ended. */
export const roundAt = (ms: number): number => Math.floor((ms + silenceMs) / (partitionMs + silenceMs))

const splitsOf = (copies: number): number => 2 ** (copies - 1) - 1

/** The number of scenarios: 3,375 for four nodes and one twin. */
export const count = (nodes: number, twins: number): number => splitsOf(nodes + twins) ** rounds

/**
 * The schedule of a scenario. The first nodes have the twins. Each further `count` of numbers moves them on by one
 * node.
 */
export const schedule = (nodes: ReadonlyArray<NodeId>, twins: number, number: number): Schedule => {
  const digit = (unit: number, base: number) => (Math.floor(number / unit) % base + base) % base
  const shift = digit(count(nodes.length, twins), nodes.length)
  const liars = [...nodes, ...nodes].slice(shift, shift + twins)
  const copies = [...nodes, ...liars.map(twinOf)]
  const splits = splitsOf(copies.length)
  const strikesOf = (round: number): ReadonlyArray<Strike> => {
    const bits = 1 + digit(splits ** round, splits)
    const groups = [0, 1].map((side) => copies.filter((_, index) => (bits >> index & 1) === side))
    const atMs = round * (partitionMs + silenceMs)
    const partition: Strike = { atMs, forMs: partitionMs, fault: { _tag: "Partition", groups } }
    const silence: Strike = { atMs: atMs - silenceMs, forMs: silenceMs, fault: { _tag: "Partition", groups: [] } }
    return round === 0 ? [partition] : [silence, partition]
  }
  return {
    faulty: liars,
    liars,
    strikes: [
      ...liars.map((node): Strike => ({ atMs: 0, fault: { _tag: "Twin", node, seenBy: "all" } })),
      ...Array.from({ length: rounds }, (_, round) => strikesOf(round)).flat(),
    ],
  }
}
