/**
 * Counts the allocated bytes and the system calls of each case. These nodes have the real clock, and optimise their code.
 *
 * @module
 */
import { Effect, Result, Schema } from "effect"
import type { ProcessFailed } from "../../src/internal/Process.ts"
import { at } from "../../src/testing/compare/at.ts"
import { Effort } from "../harness/Effort.ts"
import type { Stage } from "./loads.ts"
import { measureCases, type Meter, type Prepared } from "./measureCases.ts"
import { ask } from "./ProbedCluster.ts"
import { trace } from "./strace.ts"

/** The means of one call. */
export interface Resources {
  readonly bytes: number
  /** Their number, or the reason why `strace` has not run. */
  readonly systemCalls: Result.Result<number, ProcessFailed>
}

/** The rounds that warm a node up, and those in which each figure is counted. */
const efforts = {
  full: { cold: 300, allocating: 200, traced: 50 },
  quick: { cold: 30, allocating: 30, traced: 10 },
} as const satisfies Record<Effort, unknown>

const run = ({ round }: Prepared, rounds: number) => Effect.replicateEffect(round, rounds, { discard: true })

const bytesOf = Effect.fnUntraced(function* (load: Prepared, rounds: number) {
  const allocated = Effect.forEach(load.nodes, (node) => ask(node, Schema.Natural))
  const before = yield* allocated
  yield* run(load, rounds)
  return (yield* allocated).map((after, node) => (after - at(before, node)) / (rounds * load.calls))
})

const systemCallsOf = Effect.fnUntraced(function* (load: Prepared, rounds: number) {
  const traces = yield* Effect.forEach(load.nodes, ({ pid }) => trace(pid)).pipe(
    Effect.catchTag("PlatformError", Effect.die),
    Effect.result,
  )
  if (Result.isFailure(traces)) return Result.fail(traces.failure)
  yield* run(load, rounds)
  return Result.succeed((yield* Effect.all(traces.success)).map((total) => total / (rounds * load.calls)))
}, Effect.scoped)

const meter: Meter<Resources> = Effect.fnUntraced(function* (load) {
  const { allocating, cold, traced } = efforts[yield* Effort]
  yield* run(load, cold)
  const allocated = yield* bytesOf(load, allocating)
  const systemCalls = yield* systemCallsOf(load, traced)
  return allocated.map((bytes, node) => ({ bytes, systemCalls: Result.map(systemCalls, (all) => at(all, node)) }))
})

/** The bytes and system calls in each case of these stages. */
export const countResources = (stages: ReadonlyArray<Stage>) => measureCases(stages, "bytesProbe.ts", meter)
