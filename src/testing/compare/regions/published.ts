/**
 * Round-trip times, as measured between the machines of one zone and between regions of the world.
 *
 * @module
 */
import { at } from "../at.ts"
import { type Topology, uniform } from "./Topology.ts"

const measurement = "mean of netperf TCP_RR between two Linux VMs, 18 July to 16 August 2026; " +
  "IBM Cloud Docs, VPC, “Network latency dashboards”, " +
  "https://cloud.ibm.com/docs/vpc?topic=vpc-network-latency-dashboard " +
  "(github.com/ibm-cloud-docs/vpc, _include-segments/network-latency.md)"

/** The regions below, in the order of `published`. */
const regions = ["Washington DC", "Frankfurt", "Tokyo", "Sydney", "São Paulo"]

/** The published round trips from row to column, in milliseconds. The two directions of a pair were measured separately. */
export const published: ReadonlyArray<ReadonlyArray<number>> = [
  [0, 86, 142, 215, 122],
  [86, 0, 229, 250, 191],
  [139, 228, 0, 101, 284],
  [216, 249, 101, 0, 327],
  [124, 192, 283, 325, 0],
]

const between = (count: number): Topology => ({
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

/** The same three regions, with Sydney and São Paulo. */
export const fiveRegions: Topology = between(5)

/** All topologies, from the shortest round trips to the longest. */
export const topologies: ReadonlyArray<Topology> = [lan, threeRegions, fiveRegions]
