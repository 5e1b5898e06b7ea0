/**
 * Places for nodes, and the round trips between them.
 *
 * @module
 */
import { majority } from "../../../model/Quorum.ts"
import { at } from "../at.ts"

/** Places for one node each, and the round trip between any two of them. */
export interface Topology {
  readonly name: string
  /** A sentence about the origin of the round trips. */
  readonly source: string
  readonly regions: ReadonlyArray<string>
  /** The round trip in milliseconds, by the index of both regions. It is symmetric, and 0 from a place to itself. */
  readonly roundTripMs: ReadonlyArray<ReadonlyArray<number>>
}

/** Machines that are all equally far from each other. */
export const uniform = (machines: number, ms: number): Topology => ({
  name: `${machines} nodes`,
  source: `Every round trip takes ${ms} ms.`,
  regions: Array.from({ length: machines }, (_, place) => `machine ${place + 1}`),
  roundTripMs: Array.from(
    { length: machines },
    (_, from) => Array.from({ length: machines }, (_, to) => from === to ? 0 : ms),
  ),
})

/** The round trip between two places, by their index. */
export const roundTripMs = (topology: Topology, from: number, to: number): number =>
  at(at(topology.roundTripMs, from), to)

/** The round trip to the farthest member of the nearest majority. The place itself counts towards the majority. */
export const quorumRoundTripMs = (topology: Topology, from: number): number => {
  const nearest = at(topology.roundTripMs, from).toSorted((a, b) => a - b)
  return at(nearest, majority(nearest.length).phase2 - 1)
}

/** The longest round trip of the topology. */
export const longestRoundTripMs = ({ roundTripMs }: Topology): number => Math.max(...roundTripMs.flat())

/** The name of a region without the differences that people overlook: case, spacing, and the encoding of accents. */
export const keyOf = (region: string): string => region.normalize("NFKC").toLowerCase().replace(/[\s\p{Cf}]+/gu, "")

/** The size of the largest group. The time of a comparison grows with the fourth power of it. */
export const mostNodes = 15

/** Why no group can run in this many regions, with the cure; `undefined` if one can. */
export const problemWithCount = (regions: number): string | undefined =>
  regions >= 2 && regions <= mostNodes
    ? undefined
    : `a node runs in each region, so there must be from 2 to ${mostNodes} of them, not ${regions}`

/** Why no group can run on a topology, with the cure; `undefined` if one can. */
export const problemWith = ({ regions, roundTripMs }: Topology): string | undefined => {
  const problem = problemWithCount(regions.length)
  if (problem !== undefined) return problem
  if (new Set(regions.map(keyOf)).size < regions.length) return "two regions have the same name: rename one"
  const isSound = (row: ReadonlyArray<number>, from: number) =>
    row.length === regions.length &&
    row.every((ms, to) => ms === roundTripMs[to]?.[from] && (from === to ? ms === 0 : ms > 0 && ms < Infinity))
  return roundTripMs.length === regions.length && roundTripMs.every(isSound)
    ? undefined
    : "the round trips must have a row and a column per region, be symmetric, and be 0 only on the diagonal"
}
