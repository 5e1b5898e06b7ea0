/**
 * The loads whose work is counted. Each round of a load makes the same calls in the same batches, however busy the machine is.
 *
 * @module
 */
import { Array as Arr, Effect, Fiber, type Scope } from "effect"
import type { ReplicatedClient } from "@synod/synod"
import type { Process } from "../../src/internal/Process.ts"
import * as Rows from "../../src/partitions/client/Rows.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { at } from "../../src/testing/compare/at.ts"
import { addsByHttp, type Call, calledKeys, type Calls, drained, manyCallers, toEachKey } from "../actors/loads.ts"
import { Counter, Sender } from "../actors/program.ts"
import { customerOf } from "../files/Customers.ts"
import { numbered } from "../harness/numbered.ts"
import { rangeKeys } from "../live/Load.ts"
import type { ProbedCluster, Size } from "./ProbedCluster.ts"

/** A load, and the cases that it gives. */
export interface Load {
  /** The name of the case for each node, with the leader first. */
  readonly cases: ReadonlyArray<string>
  /** Whether its counts depend on the timing between nodes. The record then leaves it out. */
  readonly varies?: true
  /** The calls, messages or rows of a round. */
  readonly calls: number
  /** Makes the data that the load needs, and returns a round of so many calls. */
  readonly prepare: (
    cluster: ProbedCluster,
    calls: number,
  ) => Effect.Effect<Call, unknown, ReplicatedClient | Scope.Scope>
}

/** A cluster, and the loads that run on it one after the other. */
export interface Stage {
  readonly size: Size
  readonly loads: ReadonlyArray<Load>
}

const times = (count: number, call: Call): Call => Effect.replicateEffect(call, count, { discard: true })

/** Pauses a node while calls are sent, so that it finds them all in its sockets at once. */
const atOnce = (node: Process, calls: Call): Call =>
  Effect.acquireUseRelease(
    Effect.sync(() => Deno.kill(node.pid, "SIGSTOP")),
    () => Effect.tap(Effect.forkChild(calls, { startImmediately: true }), Effect.yieldNow),
    () => Effect.sync(() => Deno.kill(node.pid, "SIGCONT")),
  ).pipe(Effect.flatMap(Fiber.join))

/** The calls of a lone caller in a round: a multiple of the period with which the `Pacer` looks for other callers. */
const loneCalls = 16

/** A load of a lone caller, or of callers who each make one call at the same moment. */
const inStep = (
  cases: ReadonlyArray<string>,
  callers: number,
  connect: (url: string) => Effect.Effect<Calls<unknown>, never, ReplicatedClient | Scope.Scope>,
): Load => ({
  cases,
  calls: Math.max(callers, loneCalls),
  prepare: Effect.fnUntraced(function* ({ nodes, url }, calls) {
    const call = yield* connect(url)
    yield* call(calledKeys, manyCallers)
    return callers === 1 ? call(calls, 1) : atOnce(at(nodes, 0), call(calls, callers))
  }),
})

const addsByClient = () => Effect.map(Counter.client, (counter) => toEachKey((key) => counter(key).Add({ by: 1 })))

/** The values are short, because a node does the work that it has put off whenever its log has grown by some length. */
const puts = () =>
  Effect.map(KeyValue.client, ({ Put }) => {
    const value = "x".repeat(16)
    let made = 0
    return toEachKey((key) => Put({ key: key.padStart(8, "0"), value: numbered(value, made++) }))
  })

const messages: Load = {
  cases: ["message"],
  calls: 100,
  prepare: (_, count) =>
    Effect.map(Sender.client, (sender) => Effect.andThen(sender(0).Send({ from: 0, count }), drained)),
}

const ranges: Load = {
  cases: [`range of ${rangeKeys} keys`],
  calls: 16,
  prepare: Effect.fnUntraced(function* (_, calls) {
    yield* Effect.flatMap(puts(), (put) => put(calledKeys, manyCallers))
    const { Range } = yield* KeyValue.client
    return times(calls, Effect.filterOrFail(Range({ prefix: "000001" }), ({ entries }) => entries.length === rangeKeys))
  }),
}

/** As `synod import` does, it has a batch checked and then written. */
const imports: Load = {
  cases: ["imported row"],
  calls: 100,
  prepare: Effect.fnUntraced(function* (_, rows) {
    const table = yield* Rows.open("Customers")
    let made = 0
    return Effect.suspend(() => {
      const batch = { mode: "insert", rows: Arr.makeBy(rows, () => customerOf(made++)) } as const
      return Effect.andThen(table.check(batch), table.write(batch))
    })
  }),
}

/** All loads. For puts one of three members is down, since what a leader sends to a spare follower depends on the time. */
export const stages: ReadonlyArray<Stage> = [{
  size: { members: 1, running: 1 },
  loads: [
    inStep(["actor by HTTP, 1 caller"], 1, addsByHttp),
    inStep([`actor by HTTP, ${manyCallers} callers`], manyCallers, addsByHttp),
    inStep(["actor by client, 1 caller"], 1, addsByClient),
    inStep([`actor by client, ${manyCallers} callers`], manyCallers, addsByClient),
    messages,
    ranges,
    imports,
  ],
}, {
  size: { members: 3, running: 2 },
  loads: [
    { ...inStep(["put on the leader, 1 caller", "put on a follower, 1 caller"], 1, puts), varies: true },
    inStep(
      [`put on the leader, ${manyCallers} callers`, `put on a follower, ${manyCallers} callers`],
      manyCallers,
      puts,
    ),
  ],
}]

/** The loads that the record holds. */
export const gatedStages: ReadonlyArray<Stage> = stages.map(({ loads, size }) => ({
  size,
  loads: loads.filter(({ varies }) => !varies),
}))
