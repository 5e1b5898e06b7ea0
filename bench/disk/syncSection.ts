/**
 * The cost of a sync, as a section of the disk suite.
 *
 * @module
 */
import { Effect } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { entryBytes } from "./records.ts"
import { measureSyncs, type Plan } from "./syncs.ts"

const sizes = [1, 10, 100, 1000]

const rowOf = (plan: Plan) => {
  const { maxMicros, p50Micros, p999Micros, p99Micros } = measureSyncs(plan)
  return [plan.entriesPerSync, p50Micros, p99Micros, p999Micros, maxMicros]
}

/** Measures syncs. */
export const syncSection: Effect.Effect<Section> = Effect.gen(function* () {
  yield* progress("syncs")
  const share = (yield* Effort) === "quick" ? 10 : 1
  const syncsOf = (entriesPerSync: number) => Math.ceil(Math.min(4000, 200_000 / entriesPerSync) / share)
  const rows = sizes.map((entriesPerSync) => rowOf({ entriesPerSync, syncs: syncsOf(entriesPerSync) }))
  return {
    title: "Syncs",
    measured:
      `Real time of one sync on the thread that asks for it. It appends entries of ${entryBytes} bytes to a log, and sets a cell.`,
    table: {
      columns: [
        { title: "entries" },
        { title: "p50", unit: "µs", digits: 0 },
        { title: "p99", unit: "µs", digits: 0 },
        { title: "p99.9", unit: "µs", digits: 0 },
        { title: "max", unit: "µs", digits: 0 },
      ],
      rows,
    },
  }
})
