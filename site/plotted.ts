/**
 * Which recorded figures of the benchmarks the site plots.
 *
 * @module
 */
import type { Excerpt } from "../bench/page/contents.ts"

/** A table of a suite, and its plots. Columns are named as they are printed, with their unit. */
export interface Plotted extends Excerpt {
  /** The column along the x-axis. */
  readonly x: string
  /** The column whose cells name the series. */
  readonly by: string
  /** Each of these columns gets a plot. */
  readonly ys: ReadonlyArray<string>
}

type Axes = Pick<Plotted, "x" | "by">

const byClients: Axes = { x: "clients", by: "system" }
const byRows: Axes = { x: "rows", by: "system" }

/** The tables of each suite, by its name. A table without plots is there because it explains the next one. */
export const plotted: { readonly [suite: string]: ReadonlyArray<Plotted> } = {
  "commit-latency": [
    { title: "Round trips and milliseconds", x: "protocol", by: "proposing at", ys: ["round trips", "live (ms)"] },
  ],
  "etcd": [
    { title: "Synod's figures divided by etcd's", hasNotes: true, ...byClients, ys: [] },
    { title: "Puts", ...byClients, ys: ["puts per second", "p99 (ms)"] },
    { title: "Linearizable reads, divided by etcd's", ...byClients, ys: [] },
    { title: "Linearizable reads", ...byClients, ys: ["reads per second", "p99 (ms)"] },
  ],
  "growth": [
    { title: "Calls", hasNotes: true, ...byRows, ys: ["puts per second", "gets per second", "ranges per second"] },
    { title: "Pauses and recovery", ...byRows, ys: ["longest pause (ms)", "catching up (s)", "restart (s)"] },
    { title: "Memory and disk", ...byRows, ys: ["memory (MiB)"] },
  ],
}
