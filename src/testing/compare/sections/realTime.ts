/**
 * Commit latency in real time: percentiles.
 *
 * @module
 */
import * as Latency from "../report/Latency.ts"
import type { Section } from "../report/Report.ts"
import type { Machines, Measured } from "../realTime.ts"

const rowsOf = (machines: string, measured: ReadonlyArray<Measured>): Section["table"]["rows"] => {
  const fastest = Math.min(...measured.map(({ latency }) => latency.p50Micros))
  return measured.map(({ at, latency, protocol }) => [
    machines,
    protocol.name,
    at,
    ...Latency.cells(latency),
    latency.p50Micros / fastest,
  ])
}

/** Shows latencies by the machines on which they were measured. */
export const realTimeSection = (nodes: number, measured: Record<Machines, ReadonlyArray<Measured>>): Section => ({
  title: "Percentiles in real time",
  measured:
    `One process runs ${nodes} nodes, with one command at a time. Live nodes use WebSockets and real disks. In memory, network ` +
    "and disks take no time, so the figures show the cost of the code; every message still passes its Schema. The ratio " +
    "compares each median with the lowest one on the same machines.",
  table: {
    columns: [
      { title: "nodes" },
      { title: "protocol" },
      { title: "proposing at" },
      ...Latency.columns,
      { title: "ratio", digits: 2 },
    ],
    rows: Object.entries(measured).flatMap(([machines, all]) => rowsOf(machines, all)),
  },
  plots: Object.entries(measured).map(([machines, all]) => ({
    kind: "lines",
    title: `Microseconds to commit at the leader, or at any node without one: ${machines}`,
    x: { label: "percentile", scale: "category" },
    y: { label: "µs", scale: "log10" },
    series: all.filter(({ place }) => place === 0).map(({ latency, protocol }) =>
      Latency.series(protocol.name, latency)
    ),
  })),
})
