/**
 * Places for nodes, and the round trips between them.
 *
 * @module
 */
import { majority } from "../../model/Quorum.ts"
import { at } from "./at.ts"
import { maxNodes } from "./limits.ts"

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

export const longestRoundTripMs = ({ roundTripMs }: Topology): number => Math.max(...roundTripMs.flat())

/** The name of a region without the differences that people overlook: case, spacing, and the encoding of accents. */
export const keyOf = (region: string): string => region.normalize("NFKC").toLowerCase().replace(/[\s\p{Cf}]+/gu, "")

/** Why no group can run in this many regions, with the cure; `undefined` if one can. */
export const problemWithCount = (regions: number): string | undefined =>
  regions >= 2 && regions <= maxNodes
    ? undefined
    : `a node runs in each region, so there must be from 2 to ${maxNodes} of them, not ${regions}`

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

// ---------------------------------------------------------------------------------------------------------------------
// Round-trip times, as measured between the machines of one zone and between regions of the world.

const measurement = "mean of netperf TCP_RR between two Linux VMs, 18 July to 16 August 2026; " +
  "IBM Cloud Docs, VPC, “Network latency dashboards”, " +
  "https://cloud.ibm.com/docs/vpc?topic=vpc-network-latency-dashboard " +
  "(github.com/ibm-cloud-docs/vpc, _include-segments/network-latency.md)"

/** The regions below, in the order of `published`. */
const regions = ["Washington DC", "Frankfurt", "Tokyo", "Sydney", "São Paulo"]

/**
 * The published round trips from row to column, in milliseconds. The two directions of a pair were measured separately.
 */
export const published: ReadonlyArray<ReadonlyArray<number>> = [
  [0, 86, 142, 215, 122],
  [86, 0, 229, 250, 191],
  [139, 228, 0, 101, 284],
  [216, 249, 101, 0, 327],
  [124, 192, 283, 325, 0],
]

/** The first regions of the five. */
export const between = (count: number): Topology => ({
  name: `${count} regions`,
  source: `Round trips between regions, ${measurement}; each pair is the mean of its two directions.`,
  regions: regions.slice(0, count),
  roundTripMs: published.slice(0, count).map((row, from) =>
    row.slice(0, count).map((roundTrip, to) => (roundTrip + at(at(published, to), from)) / 2)
  ),
})

/** Five machines in one zone, eu-de-fra02-a. The zones of the source have round trips of 0.07 to 0.11 ms. */
export const lan: Topology = {
  ...uniform(5, 0.1),
  name: "LAN",
  source: `The LAN has five machines. Round trips within one zone, ${measurement}.`,
}

/** North America, Europe and Asia: Washington DC, Frankfurt, Tokyo. */
export const threeRegions: Topology = between(3)

/** Washington DC, Frankfurt, Tokyo, Sydney and São Paulo. */
export const fiveRegions: Topology = between(5)
