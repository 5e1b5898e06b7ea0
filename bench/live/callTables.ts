/**
 * The speed and the cost of calls, as sections of a report.
 *
 * @module
 */
import { String } from "effect"
import type { Plot, Section } from "../../src/testing/compare/report/Report.ts"
import type { Calls } from "./measureCalls.ts"

const plotOf = (
  title: string,
  y: Plot["y"],
  measured: ReadonlyArray<Calls>,
  of: (calls: Calls) => number,
): Plot => ({
  kind: "lines",
  title,
  x: { label: "clients", scale: "log2" },
  y,
  series: Array.from(new Set(measured.map(({ system }) => system)), (name) => ({
    name,
    points: measured.filter(({ system }) => system === name).map((calls) => ({ x: calls.clients, y: of(calls) })),
  })),
})

/** Plots of the calls per second and of their median latency, by the number of clients. */
export const plotsOf = (measured: ReadonlyArray<Calls>, calls: string): ReadonlyArray<Plot> => [
  plotOf(
    `${String.capitalize(calls)} per second`,
    { label: `${calls} per second`, scale: "linear" },
    measured,
    ({ callsPerSecond }) => callsPerSecond,
  ),
  plotOf("Median latency", { label: "ms", scale: "log10" }, measured, ({ p50Micros }) => p50Micros / 1e3),
]

/** The speed of a load. `calls` is their name in the plural, and `words` explain how they were made. */
export const speedOf = (
  measured: ReadonlyArray<Calls>,
  { calls, title, words }: Record<"title" | "calls" | "words", string>,
): Section => ({
  title,
  measured: words,
  table: {
    columns: [
      { title: "system" },
      { title: "clients" },
      { title: `${calls} per second`, digits: 0 },
      { title: "p50", unit: "ms", digits: 2 },
      { title: "p99", unit: "ms", digits: 2 },
    ],
    rows: measured.map(({ clients, p50Micros, p99Micros, callsPerSecond, system }) => [
      system,
      clients,
      callsPerSecond,
      p50Micros / 1e3,
      p99Micros / 1e3,
    ]),
  },
  plots: plotsOf(measured, calls),
})

const costOf = (measured: ReadonlyArray<Calls>): Section => ({
  title: "The cost of these puts",
  measured:
    "Processor time per put, as the kernel counts it for each process; puts per second of processor time, over all nodes; and " +
    "the memory of a process at the end (resident set). The busiest node counts as the leader. For the followers, the table " +
    "shows their mean time, and the memory of the largest one. All figures are medians over the rounds.",
  table: {
    columns: [
      { title: "system" },
      { title: "clients" },
      { title: "CPU, leader", unit: "µs", digits: 0 },
      { title: "CPU, follower", unit: "µs", digits: 0 },
      { title: "CPU, client", unit: "µs", digits: 0 },
      { title: "puts per CPU second", digits: 0 },
      { title: "memory, leader", unit: "MiB", digits: 0 },
      { title: "memory, follower", unit: "MiB", digits: 0 },
    ],
    rows: measured.map((puts) => [
      puts.system,
      puts.clients,
      puts.busiestMicros,
      puts.otherMicros,
      puts.loaderMicros,
      1e6 / puts.nodesMicros,
      puts.busiestMiB,
      puts.otherMiB,
    ]),
  },
})

/** The speed and the cost of puts. The text explains how they were made. */
export const sectionsOf = (measured: ReadonlyArray<Calls>, words: string): ReadonlyArray<Section> => [
  speedOf(measured, { title: "Puts", calls: "puts", words }),
  costOf(measured),
]
