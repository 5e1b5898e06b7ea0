/**
 * Counts the function calls of each case.
 *
 * @module
 */
import { Effect, Record, Schema } from "effect"
import { at } from "../../src/testing/compare/at.ts"
import { mean } from "../../src/testing/compare/report/Report.ts"
import { type Counts, perCall, totalOf } from "./Counts.ts"
import type { Stage } from "./loads.ts"
import { measureCases, type Meter } from "./measureCases.ts"
import { ask } from "./ProbedCluster.ts"

/** The function calls of one call. */
export interface FunctionCalls {
  /**
   * The lower quartile of the rounds, for each file. Many rounds have more calls in some files, when a timer fires or the node
   * does work that it has put off. A few have fewer, when their last step falls into the next round.
   */
  readonly usual: Counts
  /** The mean of all rounds. */
  readonly mean: number
}

/** The rounds of a load that are counted. */
export const rounds = 32

/** The rounds before them, in which a node loads modules and fills caches. */
const coldRounds = 2

const ByUrl = Schema.Record(Schema.String, Schema.Natural)

const lowerQuartile = (figures: ReadonlyArray<number>): number =>
  at(figures.toSorted((a, b) => a - b), Math.floor(figures.length / 4))

/** Sums up the rounds of a case. */
export const summarize = (all: ReadonlyArray<Counts>): FunctionCalls => {
  const files = new Set(all.flatMap(Record.keys))
  return {
    usual: Record.fromIterableWith(files, (file) => [file, lowerQuartile(all.map((counts) => counts[file] ?? 0))]),
    mean: mean(all.map(totalOf)),
  }
}

const meter: Meter<FunctionCalls> = Effect.fnUntraced(function* ({ calls, nodes, round }) {
  const counted = Effect.andThen(round, Effect.forEach(nodes, (node) => ask(node, ByUrl)))
  yield* Effect.replicateEffect(counted, coldRounds)
  const all = yield* Effect.replicateEffect(counted, rounds)
  return nodes.map((_, node) => summarize(all.map((ofNodes) => perCall(at(ofNodes, node), calls))))
})

/** The function calls in each case of these stages. */
export const countFunctionCalls = (stages: ReadonlyArray<Stage>) => measureCases(stages, "callsProbe.ts", meter)
