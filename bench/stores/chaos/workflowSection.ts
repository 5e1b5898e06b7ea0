/**
 * Workflows on three processes that are killed in turn.
 *
 * @module
 */
import { Array as Arr, Effect, Layer, Schema } from "effect"
import * as WorkflowEngine from "../../../src/effect/workflow/WorkflowEngine.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import type { Section } from "../../../src/testing/compare/report/Report.ts"
import { Effort } from "../../harness/Effort.ts"
import { place } from "../../live/SynodCluster.ts"
import { TimedWorkflow } from "./TimedWorkflow.ts"

const perSecond = 125
const calmMs = 4000

/** An election takes less. An execution that is later than this has waited for the lease of a killed runner. */
const heldUpMs = 10_000

const rowOf = Effect.fnUntraced(function* (timer: "in memory" | "durable") {
  const execute = (number: number) =>
    TimedWorkflow.execute({ number, timerMs: 500 + number * 7 % 2000, isDurable: timer === "durable" })
  const numbers = Arr.range(1, (yield* Effort) === "full" ? 10_000 : 1000)
  const { members, serve, urls } = yield* place({ program: ["bench/stores/chaos/runnerMain.ts", "workflows"] })
  const runners = yield* Effect.forEach(
    members,
    (member) => Effect.map(serve(member, "new"), (process) => ({ member, process })),
  )
  const asCaller = Effect.provideContext(
    yield* Layer.build(Layer.provide(WorkflowEngine.layer(), WebSocketClient.layer({ urls }))),
  )
  yield* asCaller(execute(0))

  let [kills, started] = [0, 0]
  const killEach = Effect.forEach(
    runners,
    Effect.fnUntraced(function* (runner) {
      yield* Effect.delay(runner.process.kill, calmMs)
      kills++
      runner.process = yield* serve(runner.member, "existing")
      yield* runner.process.hear(Schema.Boolean)
    }),
  )
  const start = Effect.fnUntraced(function* (number: number) {
    yield* Effect.sleep(number / perSecond * 1000)
    started++
    return yield* execute(number)
  })
  const [results] = yield* asCaller(Effect.all([
    Effect.forEach(numbers, start, { concurrency: "unbounded" }),
    Effect.repeat(killEach, { while: () => started < numbers.length }),
  ], { concurrency: 2 }))
  const again = yield* asCaller(Effect.forEach(numbers, execute, { concurrency: 256 }))

  const late = results.map(({ lateMs }) => lateMs).sort((a, b) => a - b)
  const lateAt = (share: number) => late[Math.ceil(share * late.length) - 1] ?? null
  return [
    timer,
    kills,
    results.length,
    results.filter(({ stamp }, index) => stamp !== again[index]?.stamp).length,
    late.filter((ms) => ms > heldUpMs).length,
    ...[0.5, 0.99, 1].map(lateAt),
  ]
}, Effect.scoped)

export const workflowSection = Effect.map(
  Effect.forEach(["in memory", "durable"] as const, rowOf),
  (rows): Section => ({
    title: "Workflows while their runners are killed",
    measured:
      `Three processes each run workflows and a node of the group. One is killed ${calmMs} ms after the last has restarted. ` +
      `${perSecond} executions start per second, each with a timer between two activities. Lateness is the time between the ` +
      "activities, less the timer. The lease is the default of 35 seconds. At the end, each execution is asked for again.",
    table: {
      columns: [
        { title: "timer" },
        ...["kills", "executions ended", "with a second result", "waited for a lease"].map((title) => ({ title })),
        ...["late p50", "p99", "max"].map((title) => ({ title, unit: "ms" })),
      ],
      rows,
    },
    notes: [
      "A short timer is in memory by default. If its runner is killed, it starts over when the lease has run out. A durable " +
      "timer needs no runner, so a kill holds up only the executions that were running.",
    ],
  }),
)
