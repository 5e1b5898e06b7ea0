/**
 * The figures of all sizes, as sections of a report.
 *
 * @module
 */
import {
  type Column,
  formatNumber,
  type Plot,
  type Section,
  type SuiteReport,
} from "../../src/testing/compare/report/Report.ts"
import { rateOf, type Refusal } from "../live/Load.ts"
import { type Figures, type Loads, steadyClients } from "./measureSize.ts"

/** The result of a system at one size. */
export interface Size {
  readonly system: string
  readonly rows: number
  readonly result: Figures | Refusal
}

/** A column, and its figure. If it has a `plot`, that is the title of a plot by the number of rows. */
interface Quantity extends Column {
  readonly of: (figures: Figures) => number
  readonly plot?: string
}

const plotOf = (sizes: ReadonlyArray<Size>, title: string, { of, title: label, unit }: Quantity): Plot => ({
  kind: "lines",
  title,
  x: { label: "rows", scale: "category" },
  y: { label: unit ?? label, scale: "linear" },
  series: Array.from(new Set(sizes.map(({ system }) => system)), (name) => ({
    name,
    points: sizes.flatMap(({ result, rows, system }) =>
      system !== name || "refusal" in result ? [] : [{ x: formatNumber(rows), y: of(result) }]
    ),
  })),
})

const sectionOf = (
  sizes: ReadonlyArray<Size>,
  title: string,
  measured: string,
  quantities: ReadonlyArray<Quantity>,
): Section => ({
  title,
  measured,
  table: {
    columns: [{ title: "system" }, { title: "rows" }, ...quantities.map(({ of: _, plot: __, ...column }) => column)],
    rows: sizes.map(({ result, rows, system }) => [
      system,
      rows,
      ...quantities.map(({ of }, index) => "refusal" in result ? (index === 0 ? "refused" : null) : of(result)),
    ]),
  },
  plots: quantities.flatMap((quantity) => quantity.plot === undefined ? [] : [plotOf(sizes, quantity.plot, quantity)]),
  notes: sizes.flatMap(({ result, rows, system }) =>
    "refusal" in result ? [`"${system}" refused ${formatNumber(rows)} rows: ${result.refusal}.`] : []
  ),
})

const speedOf = (calls: "puts" | "gets" | "ranges", plot: string): ReadonlyArray<Quantity> => [
  { title: `${calls} per second`, digits: 0, of: (figures) => rateOf(figures[calls]), plot },
  { title: `p99 of ${calls}`, unit: "ms", digits: 1, of: (figures) => figures[calls].latency.p99Micros / 1e3 },
]

/** The report of the suite. */
export const reportOf = (
  sizes: ReadonlyArray<Size>,
  { clients, puts, readMs }: Loads,
  etcdVersion: string,
): SuiteReport => ({
  sections: [
    sectionOf(
      sizes,
      "Calls",
      "Each size gets a new cluster of three processes, and only one cluster runs at a time. Keys have 8 bytes, and values " +
        '256. "two indexes" is a user\'s service on a `Table`, and each put moves its row in one of the indexes. ' +
        `etcd ${etcdVersion} has its Go client. In each cluster, ${clients} clients overwrite random rows. They make as many ` +
        `puts as there are rows, but at least ${formatNumber(puts[0])} and at most ${formatNumber(puts[1])}. ` +
        `Then they make each kind of linearizable read for ${readMs / 1e3} s. A range ` +
        "has 100 rows, which the user's service finds by an index.",
      [
        ...speedOf("puts", "Puts per second"),
        ...speedOf("gets", "Gets per second"),
        ...speedOf("ranges", "Ranges per second"),
      ],
    ),
    sectionOf(
      sizes,
      "Pauses and recovery",
      "The longest pause is the longest real time in which none of those puts was acknowledged. The next column counts the " +
        "nodes that began and finished a snapshot during the puts. Changes of leader count over the cluster's whole life. A " +
        `follower that was down while the rows were first put has to catch up on all of them, while ${steadyClients} clients write. ` +
        "At the end, a follower is " +
        "killed with SIGKILL and restarted. Both times run from the start of the process until the node has applied all " +
        "decided slots. No client writes meanwhile, and each time is a single sample.",
      [
        {
          title: "longest pause",
          unit: "ms",
          digits: 0,
          of: ({ puts }) => puts.longestGapMs,
          plot: "The longest time without a commit",
        },
        { title: "nodes with a snapshot", of: ({ snapshots }) => snapshots },
        { title: "changes of leader", of: ({ leaderChanges }) => leaderChanges },
        { title: "catching up", unit: "s", digits: 2, of: ({ catchUpMs }) => catchUpMs / 1e3, plot: "Catching up" },
        {
          title: "restart",
          unit: "s",
          digits: 2,
          of: ({ restartMs }) => restartMs / 1e3,
          plot: "Restart after a kill",
        },
      ],
    ),
    sectionOf(
      sizes,
      "Memory and disk",
      "Memory is the resident set of the largest node after the puts, and the highest peak of any node until then. The last " +
        "column divides the bytes that a node wrote to its disk during the puts, as the kernel counts them, by the bytes of " +
        "their keys and values. It is the mean of the nodes. By default etcd keeps overwritten values, and its resident set " +
        "includes pages of its database file.",
      [
        { title: "memory", unit: "MiB", digits: 0, of: ({ memoryMiB }) => memoryMiB, plot: "Memory per node" },
        { title: "peak", unit: "MiB", digits: 0, of: ({ peakMiB }) => peakMiB },
        {
          title: "bytes written per byte put",
          digits: 1,
          of: ({ writtenPerByte }) => writtenPerByte,
          plot: "Bytes written per byte put",
        },
      ],
    ),
  ],
})
