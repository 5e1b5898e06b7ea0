/**
 * The speed and the memory of the explorer, as a section of the core suite.
 *
 * @module
 */
import { Effect } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import { type ExplorerCost, measureExplorer } from "./explorer.ts"

const sectionOf = (costs: ReadonlyArray<ExplorerCost>, rounds: number): Section => ({
  title: "Explorer",
  measured:
    `Real time to explore a model completely: the median and the maximum of ${rounds} rounds. "Tables" is the memory ` +
    'that the explorer reports. "Heap" is the peak growth of the process, with garbage.',
  table: {
    columns: [
      { title: "model" },
      { title: "stored states", digits: 0 },
      { title: "all states", digits: 0 },
      { title: "transitions", digits: 0 },
      { title: "median", unit: "states/s", digits: 0 },
      { title: "maximum", unit: "states/s", digits: 0 },
      { title: "tables", unit: "B/state", digits: 0 },
      { title: "heap", unit: "B/state", digits: 0 },
    ],
    rows: costs.map((cost) => [
      cost.name,
      cost.states,
      cost.fullStates,
      cost.transitions,
      cost.medianStatesPerSecond,
      cost.greatestStatesPerSecond,
      cost.tableBytesPerState,
      cost.heapBytesPerState,
    ]),
  },
  notes: [
    "If acceptors are interchangeable, one stored state stands for all its permutations. So there are fewer states, but each " +
    "takes longer.",
  ],
})

/** Measures the explorer. */
export const explorerSection: Effect.Effect<Section> = Effect.gen(function* () {
  yield* progress("explorer")
  const rounds = (yield* Effort) === "quick" ? 1 : 5
  return sectionOf(yield* Effect.orDie(measureExplorer(rounds)), rounds)
})
