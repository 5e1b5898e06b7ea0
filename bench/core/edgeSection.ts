/**
 * The cost of Schemas, interpreted and compiled.
 *
 * @module
 */
import { Effect } from "effect"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { progress } from "../harness/Progress.ts"
import { type EdgeCost, measureEdge } from "./edge.ts"

const rowsOf = (
  direction: "encode" | "decode",
  interpreted: ReadonlyArray<EdgeCost>,
  compiled: ReadonlyArray<EdgeCost>,
) =>
  interpreted.map((cost, index) => {
    const slow = cost[direction].medianNanos
    const fast = compiled[index]?.[direction].medianNanos ?? Number.NaN
    return [direction, cost.message, slow, fast, slow / fast]
  })

/** Measures small messages and a batch, in both directions. */
export const edgeSection: Effect.Effect<Section> = Effect.gen(function* () {
  yield* progress("Schemas")
  const interpreted = yield* measureEdge("interpreted")
  const compiled = yield* measureEdge("compiled")
  return {
    title: "Schemas of messages",
    measured:
      "Real time to encode a message as JSON values with its Schema, and to decode and check it. The table shows medians " +
      "over the rounds. The runtime compiles its Schemas (`effect/schema/SchemaJITCompiler`). Both variants are " +
      "measured in one run, each in its own worker.",
    table: {
      columns: [
        { title: "" },
        { title: "message" },
        { title: "interpreted", unit: "ns", digits: 0 },
        { title: "compiled", unit: "ns", digits: 0 },
        { title: "ratio", digits: 1 },
      ],
      rows: [...rowsOf("encode", interpreted, compiled), ...rowsOf("decode", interpreted, compiled)],
    },
  }
})
