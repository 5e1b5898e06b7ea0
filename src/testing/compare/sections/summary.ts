/**
 * The answer in one table: round trips, milliseconds, messages and syncs by protocol.
 *
 * @module
 */
import type { Proposer } from "../proposers.ts"
import type { Measured } from "../realTime.ts"
import type { Section } from "../report/Report.ts"
import type { Work } from "../virtual.ts"

/** The cost of a commit at a proposer. */
export interface Counted extends Proposer, Work {
  readonly roundTrips: number
}

/** Shows the counts beside the latencies of live nodes. */
export const summarySection = (
  nodes: number,
  counted: ReadonlyArray<Counted>,
  live: ReadonlyArray<Measured>,
): Section => ({
  title: "Round trips and milliseconds",
  measured:
    `The cost of a commit among ${nodes} nodes, with one command at a time. Round trips are counted in a simulation, ` +
    "where only messages take time. A round trip is two message delays. Milliseconds are the median of live nodes on " +
    "this machine, with WebSockets and real disks. They share one process, so their disks sync one after another. " +
    "Both run from the proposal until the proposer knows that its command is chosen. Messages and syncs are those of " +
    "all nodes together, without heartbeats, and include the work after the proposer has its answer.",
  table: {
    columns: [
      { title: "protocol" },
      { title: "proposing at" },
      { title: "round trips" },
      { title: "live", unit: "ms", digits: 2 },
      { title: "messages" },
      { title: "syncs" },
    ],
    rows: counted.map(({ at, messages, place, protocol, roundTrips, syncs }) => {
      const measured = live.find((one) => one.protocol === protocol && one.place === place)
      const liveMs = measured === undefined ? null : measured.latency.p50Micros / 1e3
      return [protocol.name, at, roundTrips, liveMs, messages, syncs]
    }),
  },
  plots: [{
    kind: "bars",
    title: "Round trips to commit",
    x: { label: "protocol", scale: "category" },
    y: { label: "round trips", scale: "linear" },
    series: Array.from(Map.groupBy(counted, ({ at }) => at), ([at, all]) => ({
      name: `proposing at ${at}`,
      points: all.map(({ protocol, roundTrips }) => ({ x: protocol.name, y: roundTrips })),
    })),
  }],
  notes: [
    "A command is an entry of a log, a value in a new instance of consensus, or a write to a new register. A follower " +
    "is the member after the leader.",
  ],
})
