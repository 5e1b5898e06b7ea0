/**
 * Executions that the last release has stored go on under today's engine. `trips.json.gz` has two disks of a simulated
 * node of 5209300, one with a snapshot. Its runner was killed 40 seconds after the executions of `trips.ts` had started.
 */
import { readFileSync } from "node:fs"
import { gunzipSync } from "node:zlib"
import { expect, it } from "@effect/vitest"
import { Cause, Clock, Effect, Exit, Layer } from "effect"
import { DurableDeferred } from "effect/workflow"
import * as Synod from "../../src/effect/mod.ts"
import { Timers } from "../../src/internal/time/Timers.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import * as MultiPaxos from "../../src/protocols/multipaxos/mod.ts"
import { Replica, ReplicatedClient } from "../../src/replicated/mod.ts"
import { Storage } from "../../src/storage/mod.ts"
import { transport } from "../../src/testing/cluster/Site.ts"
import { Cluster } from "../../src/testing/simulation/mod.ts"
import { live } from "../support/seeds.ts"
import { CarefulTrip, execute, Trip, trips, Visa } from "./trips.ts"

interface Disk {
  readonly form: string
  readonly cells: ReadonlyArray<readonly [string, unknown]>
  readonly logs: ReadonlyArray<readonly [string, { firstIndex: number; entries: ReadonlyArray<unknown> }]>
}

const disks: ReadonlyArray<Disk> = JSON.parse(gunzipSync(readFileSync("test/released/trips.json.gz")).toString())

const fill = ({ cells, logs }: Disk) =>
  Storage.use(({ sync, write }) => {
    write(cells.map(([cell, value]) => ({ _tag: "SetCell", cell, value })))
    write(logs.map(([log, { entries, firstIndex }]) => ({
      _tag: "ChangeLog",
      log,
      firstIndex,
      endIndex: firstIndex + entries.length,
      writes: entries.map((value, index) => ({ index: firstIndex + index, value })),
    })))
    return sync
  })

/** A client of a node that starts from the disk. */
const clientOf = Effect.fnUntraced(function* (disk: Disk) {
  const id = NodeId.make("a")
  const node = Replica.layer({ id, services: Synod.services }).pipe(
    Layer.provide(MultiPaxos.layer({ id, members: [id] })),
    Layer.provide(Layer.effectDiscard(fill(disk))),
  )
  const cluster = yield* Cluster.make({ nodes: [id], layer: () => node })
  const world = { fork: Effect.runForkWith(yield* Effect.context<never>()), timers: yield* Timers }
  return ReplicatedClient.layer([transport(cluster, id, world)])
})

/** How each execution ends, after how many seconds (in steps of five, rounded down), and which activities it starts. */
const expected = {
  "ended": ["done", 0],
  "ready": ["done", 0, "book", "leave"],
  "running": ["done", 50, "pay", "leave"],
  "in a short sleep": ["done", 15, "leave"],
  "after a short sleep": ["done", 0, "leave"],
  "in a long sleep": ["done", 80, "leave"],
  "in a retry's delay": ["done", 15, "pay", "leave"],
  "after a retry's delay": ["done", 0, "leave"],
  "after a race": ["done", 0, "leave"],
  "suspended on a deferred": ["done", 0, "leave"],
  "suspended on a child": ["done", 0, "leave"],
  "child": ["done", 0, "leave"],
  "suspended on a failure": ["done", 0, "leave"],
  "compensating a failure": ["no flight", 50, "cancel hotel"],
  "compensating an interruption": ["interrupted", 50, "cancel hotel"],
}

const awaitingVisas = [
  "after a short sleep",
  "after a retry's delay",
  "after a race",
  "suspended on a deferred",
  "child",
]

const grant = (executionId: string) =>
  DurableDeferred.succeed(Visa, {
    token: DurableDeferred.tokenFromExecutionId(Visa, { workflow: Trip, executionId }),
    value: "granted",
  })

const endOf = (exit: Exit.Exit<string, string>) =>
  Exit.isSuccess(exit) ? exit.value : Cause.hasInterruptsOnly(exit.cause) ? "interrupted" : Cause.squash(exit.cause)

it.effect.each(disks)("from its $form, they end on time, and repeat no finished activity or sleep", (disk) =>
  live(
    Effect.gen(function* () {
      const started: Array<readonly [id: string, activity: string]> = []
      const finish = Effect.fnUntraced(function* (id: string) {
        const end = endOf(yield* Effect.exit(execute(id)))
        const seconds = Math.floor((yield* Clock.currentTimeMillis) / 5000) * 5
        return [id, [end, seconds, ...started.filter(([own]) => own === id).map(([, activity]) => activity)]]
      })
      const runner = trips(true, (...start) => started.push(start)).pipe(
        Layer.provideMerge(Synod.WorkflowEngine.layer()),
        Layer.provide(yield* clientOf(disk)),
      )
      const ends = yield* Effect.forEach(awaitingVisas, grant).pipe(
        Effect.andThen(CarefulTrip.resume("suspended on a failure")),
        Effect.andThen(Effect.forEach(Object.keys(expected), finish, { concurrency: "unbounded" })),
        Effect.timeout("5 minutes"),
        Effect.provide(runner),
      )
      expect(Object.fromEntries(ends)).toEqual(expected)
    }),
    1,
  ))
