/**
 * Workflows on three processes that are killed in turn.
 *
 * @module
 */
import { Array as Arr, Effect, Fiber, Layer, Schema } from "effect"
import * as WorkflowEngine from "../../../src/effect/workflow/WorkflowEngine.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import { Effort } from "../../harness/Effort.ts"
import type { Section } from "../../harness/Report.ts"
import { place } from "../../live/SynodCluster.ts"
import { Errand } from "./Errand.ts"

const perSecond = 125
const calmMs = 4000

/** The default lease, and one that leaves room for an election within two seconds. */
const leasesMs = [1500, 700]

const execute = (number: number) => Errand.execute({ number, timerMs: 500 + number * 7 % 2000 })

const rowOf = Effect.fnUntraced(function* (leaseMs: number) {
  const numbers = Arr.range(1, (yield* Effort) === "full" ? 10_000 : 1000)
  const { members, serve, urls } = yield* place({
    program: ["bench/stores/chaos/runnerMain.ts", "workflows", `${leaseMs}`],
  })
  const runners = yield* Effect.forEach(
    members,
    (member) => Effect.map(serve(member, "new"), (process) => ({ member, process })),
  )
  const asCaller = Effect.provideContext(
    yield* Layer.build(Layer.provide(WorkflowEngine.layer(), WebSocketClient.layer({ urls }))),
  )
  yield* asCaller(execute(0))

  let kills = 0
  const killer = yield* Effect.forkChild(Effect.forever(Effect.forEach(
    runners,
    Effect.fnUntraced(function* (runner) {
      yield* Effect.delay(runner.process.kill, calmMs)
      kills++
      runner.process = yield* serve(runner.member, "existing")
      yield* runner.process.hear(Schema.Boolean)
    }),
  )))
  const results = yield* asCaller(Effect.raceFirst(
    Effect.forEach(numbers, (number) => Effect.delay(execute(number), number / perSecond * 1000), {
      concurrency: "unbounded",
    }),
    Fiber.join(killer),
  ))
  yield* Fiber.interrupt(killer)
  const again = yield* asCaller(Effect.forEach(numbers, execute, { concurrency: 256 }))

  const late = results.map(({ lateMs }) => lateMs).sort((a, b) => a - b)
  const lateAt = (share: number) => late[Math.ceil(share * late.length) - 1] ?? null
  return [
    leaseMs,
    kills,
    results.length,
    results.filter(({ stamp }, index) => stamp !== again[index]?.stamp).length,
    late.filter((ms) => ms > 2000).length,
    ...[0.5, 0.99, 1].map(lateAt),
  ]
}, Effect.scoped)

export const workflowSection = Effect.map(Effect.forEach(leasesMs, rowOf), (rows): Section => ({
  title: "Workflows while their runners are killed",
  measured:
    `Three processes each run workflows and a node of the group. One is killed ${calmMs} ms after the last has restarted. ` +
    `${perSecond} executions start per second, each with a timer between two activities. Lateness is the time between the ` +
    "activities, less the timer. At the end, each execution is asked for again.",
  table: {
    columns: [
      { title: "lease", unit: "ms" },
      ...["kills", "executions ended", "with a second result", "more than 2 s late"].map((title) => ({ title })),
      ...["late p50", "p99", "max"].map((title) => ({ title, unit: "ms" })),
    ],
    rows,
  },
  notes: [
    "If a killed runner also led the group, its executions wait for an election and then for their lease. The worst wait " +
    "depends on so few kills that one run cannot rank the leases.",
  ],
}))
