/**
 * Real-time latencies in a High Dynamic Range histogram (Tene, hdrhistogram.org). It counts every sample and stores none.
 *
 * @module
 */
import { build } from "hdr-histogram-js"
import type { Column, Series } from "./Report.ts"

/** Percentiles in microseconds, each within 0.1% of the sample at that rank. */
export interface LatencySummary {
  readonly count: number
  readonly p50Micros: number
  readonly p90Micros: number
  readonly p99Micros: number
  readonly p999Micros: number
  readonly maxMicros: number
}

export interface Latency {
  /** Counts a latency in nanoseconds. The range is 1 ns to one hour, and a sample outside it counts at the nearer end. */
  readonly record: (nanos: number | bigint) => void
  /** The summary of all samples so far. All figures are 0 before the first sample. */
  readonly summary: () => LatencySummary
}

const hourNanos = 3_600_000_000_000

/** An empty histogram. */
export const make = (): Latency => {
  const histogram = build({ highestTrackableValue: hourNanos, numberOfSignificantValueDigits: 3, bitBucketSize: 32 })
  // A percentile is the upper end of its bucket, which may lie above the greatest sample.
  const micros = (percentile: number) => Math.min(histogram.getValueAtPercentile(percentile), histogram.maxValue) / 1e3
  return {
    record: (nanos) => histogram.recordValue(Math.min(hourNanos, Math.max(1, Math.round(Number(nanos))))),
    summary: () => ({
      count: histogram.totalCount,
      p50Micros: micros(50),
      p90Micros: micros(90),
      p99Micros: micros(99),
      p999Micros: micros(99.9),
      maxMicros: histogram.maxValue / 1e3,
    }),
  }
}

/** The title of each percentile, and its field in a summary. */
const percentiles = [["p50", "p50Micros"], ["p90", "p90Micros"], ["p99", "p99Micros"], ["p99.9", "p999Micros"]] as const

/** The columns that `cells` fills. */
export const columns: ReadonlyArray<Column> = [
  { title: "samples" },
  ...[...percentiles.map(([title]) => title), "max"].map((title) => ({ title, unit: "µs", digits: 1 })),
]

/** A summary as table cells, in the order of `columns`. */
export const cells = (summary: LatencySummary): ReadonlyArray<number> => [
  summary.count,
  ...percentiles.map(([, field]) => summary[field]),
  summary.maxMicros,
]

/** A summary as a plotted series over the categories p50, p90, p99 and p99.9, in microseconds. */
export const series = (name: string, summary: LatencySummary): Series => ({
  name,
  points: percentiles.map(([x, field]) => ({ x, y: summary[field] })),
})
