/**
 * What more partitions gain, and what a split costs.
 *
 * @module
 */
import { Effect } from "effect"
import { counted } from "../../src/internal/counted.ts"
import { at } from "../../src/testing/compare/at.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { callersPerPartition, loads } from "../partitions/program.ts"
import { measureCalls, measureSplit, writeEveryMs } from "../partitions/real.ts"
import { type Costs, simulate } from "../partitions/simulated.ts"

/** Calls are per partition and load. */
const efforts = {
  full: { calls: 20_000, most: 64, simulatedCalls: 1000, rows: 1_000_000, calmMs: 15_000 },
  quick: { calls: 3000, most: 16, simulatedCalls: 1000, rows: 50_000, calmMs: 2000 },
} as const satisfies Record<Effort, unknown>

type Rates = ReadonlyArray<ReadonlyArray<number>>

const tableOf = (rates: Rates): Section["table"] => ({
  columns: [
    { title: "partitions", digits: 0 },
    ...Object.keys(loads).map((title) => ({ title, unit: "calls/s", digits: 0 })),
    { title: "uniform, divided by one partition's", digits: 1 },
  ],
  rows: rates.map((row) => [...row, at(row, 1) / at(at(rates, 0), 1)]),
})

const micros = (ms: number) => `${Math.round(1000 * ms)} µs`

const simulatedSection = (rates: Rates, { batchMs, callMs, messageMs }: Costs): Section => ({
  title: "Simulated partitions",
  measured: `Virtual time, with ${callersPerPartition} callers per partition. The hot key gets a tenth of the calls. ` +
    "With messages, a tenth of the calls send one to any actor. Each partition is one node with a processor of its " +
    `own, which spends what a real node did: ${micros(batchMs)} per batch, ${micros(callMs)} per call or read, and ` +
    `${micros(messageMs)} per message, at each end. Clients, networks and waits for the disk cost nothing.`,
  table: tableOf(rates),
})

const realSection = (rates: Rates): Section => ({
  title: "Real partitions",
  measured: "The same loads in real time. Each partition is one process, and all share this machine with their client.",
  table: tableOf(rates),
})

const splitSection = (count: number, rows: Section["table"]["rows"]): Section => ({
  title: "A real split",
  measured: `One process gives half of ${counted(count, "row")} of 100 characters to another. ` +
    `Each half has a writer, which pauses for ${writeEveryMs} ms between its calls.`,
  table: {
    columns: [
      { title: "period" },
      { title: "duration", unit: "s", digits: 1 },
      ...["moving", "other"].map((half) => ({ title: `longest call, ${half} half`, unit: "ms", digits: 0 })),
      { title: "source's disk at the end", unit: "MiB", digits: 0 },
    ],
    rows,
  },
})

const run = Effect.gen(function* () {
  const { calls, calmMs, most, rows, simulatedCalls } = efforts[yield* Effort]
  const { costs, rates } = yield* Effect.andThen(progress("real partitions"), measureCalls(calls))
  const split = yield* Effect.andThen(progress("a split"), measureSplit(rows, calmMs))
  const simulated = yield* Effect.andThen(progress("simulated partitions"), simulate(costs, most, simulatedCalls))
  return { sections: [simulatedSection(simulated, costs), realSection(rates), splitSection(rows, split)] }
})

/** Calls on many partitions, and a split. */
export const partitions: Suite = {
  name: "partitions",
  title: "Partitions",
  description: "Calls on 1 to 64 simulated partitions and on two real ones, and a split",
  run: run.pipe(Effect.orDie, Effect.provide(platform)),
}
