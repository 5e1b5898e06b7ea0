/**
 * The speed and the memory of the explorer, on models that it explores completely.
 *
 * @module
 */
import { Effect } from "effect"
import { duel } from "../../src/testing/builtin/worlds/paxos.ts"
import * as Explore from "../../src/testing/explore/Explore.ts"
import type { InvalidModel } from "../../src/testing/explore/Layout.ts"
import type { Model } from "../../src/testing/explore/Model.ts"
import type { Report } from "../../src/testing/explore/Report.ts"

/** The cost of one model. */
export interface ExplorerCost {
  readonly name: string
  /** Distinct states that are stored. With symmetry, each stands for several. */
  readonly states: number
  /** All distinct states. */
  readonly fullStates: number
  readonly transitions: number
  /** Stored states per second of real time: the median and the maximum of the rounds. */
  readonly medianStatesPerSecond: number
  readonly greatestStatesPerSecond: number
  /** The size of the explorer's tables in bytes per stored state, as it reports it. */
  readonly tableBytesPerState: number
  /** The peak growth of the heap and its buffers in bytes per stored state, with garbage. */
  readonly heapBytesPerState: number
}

const usedBytes = (): number => {
  const { external, heapUsed } = Deno.memoryUsage()
  return heapUsed + external
}

const explore = Effect.fnUntraced(function* <H>(model: Model<H>) {
  const before = usedBytes()
  let peak = before
  const onProgress = () =>
    Effect.sync(() => {
      peak = Math.max(peak, usedBytes())
    })
  const report = yield* Explore.check(model, { onProgress, progressEvery: "50 millis" })
  return { report, grown: peak - before }
})

const perSecond = ({ elapsedMs, states }: Report): number => states * 1000 / elapsedMs

const measureModel = Effect.fnUntraced(function* <H>(name: string, model: Model<H>, rounds: number) {
  const runs = yield* Effect.replicateEffect(explore(model), rounds)
  const [first] = runs
  if (first === undefined || runs.some(({ report }) => report.verdict !== "holds")) {
    return yield* Effect.die(new Error(`${name} was not explored to its end`))
  }
  const { bytes, fullStates, states, transitions } = first.report
  const speeds = runs.map(({ report }) => perSecond(report)).sort((a, b) => a - b)
  const cost: ExplorerCost = {
    name,
    states,
    fullStates,
    transitions,
    medianStatesPerSecond: speeds[Math.floor(speeds.length / 2)] ?? 0,
    greatestStatesPerSecond: speeds.at(-1) ?? 0,
    tableBytesPerState: bytes / states,
    heapBytesPerState: Math.max(...runs.map(({ grown }) => grown)) / states,
  }
  return cost
})

/** Explores single-decree Paxos with two proposers and three acceptors. One acceptor may restart. */
export const measureExplorer = (rounds: number): Effect.Effect<ReadonlyArray<ExplorerCost>, InvalidModel> => {
  const { symmetry: _, ...whole } = duel("Paxos, 2 proposers, 3 acceptors")
  return Effect.all([
    measureModel("Paxos, 2 proposers, 3 acceptors", whole, rounds),
    measureModel("the same with interchangeable acceptors", { ...whole, symmetry: [["a1", "a2", "a3"]] }, rounds),
  ])
}
