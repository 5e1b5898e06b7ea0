/** Services that go by the date: `call.dateMs`, and the option `dueDate` of a table. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"
import * as Table from "../../src/model/Table.ts"
import * as memory from "../../src/protocols/log/client/memory.ts"
import type { ReplicatedLogService } from "../../src/protocols/ReplicatedLog.ts"
import * as ClusterVersion from "../../src/replicated/machine/log/ClusterVersion.ts"
import { toCommand } from "../../src/replicated/machine/commands/packing.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"
import * as ReplicatedService from "../../src/replicated/ReplicatedService.ts"
import { TestCluster } from "../../src/testing/cluster/TestCluster.ts"
import { batch, Bench, exitOf } from "./Bench.ts"
import { scriptedOn, self, world } from "./fixture.ts"
import { valueOf } from "./ScriptedClient.ts"

const Job = Schema.Struct({
  name: Schema.String,
  leasedUntilMs: Schema.optionalKey(Schema.Int),
  startsAtMs: Schema.optionalKey(Schema.Int),
})
type Job = typeof Job.Type
const Jobs = Table.schema(Job, {
  key: ({ name }) => name,
  due: ({ leasedUntilMs }) => leasedUntilMs,
  dueDate: ({ startsAtMs }) => startsAtMs,
})
const Times = Schema.Struct({ nowMs: Schema.Int, dateMs: Schema.NullOr(Schema.Int) })

function* times<State>(state: State, _: unknown, { dateMs }: ReplicatedService.Call) {
  return [state, { nowMs: yield* Clock.currentTimeMillis, dateMs: dateMs ?? null }] as const
}

/** A job starts at a date, and loses its lease at a time. The one named "stays" never starts. */
const Planner = ReplicatedService.make("Planner", {
  rpcs: RpcGroup.make(
    Rpc.make("Plan", { payload: Job }),
    Rpc.make("Stamp", { success: Times }),
    Rpc.make("Look", { success: Times }).annotate(ReplicatedService.ReadOnly, true),
    Rpc.make("Waiting", { success: Schema.Int }).annotate(ReplicatedService.ReadOnly, true),
  ),
  state: Jobs,
  initial: Table.empty(Jobs),
  changes: Schema.String,
  handlers: {
    *Plan(jobs, job) {
      return [Table.set(jobs, job), undefined]
    },
    Stamp: times,
    Look: times,
    *Waiting(jobs) {
      return [jobs, Table.count(jobs, { index: "dueDate" })]
    },
  },
  *onDue(jobs, job, call) {
    if (job.name === "stays") return [jobs]
    const { startsAtMs = Infinity, ...started } = job
    const dateMs = call.dateMs ?? (yield* Clock.currentTimeMillis)
    return startsAtMs <= dateMs
      ? [Table.set(jobs, started), [`${job.name} starts`]]
      : [Table.remove(jobs, job.name), [`${job.name} expires`]]
  },
})

const hourMs = 3_600_000

describe("A state machine with a date", () => {
  const start = (...jobs: ReadonlyArray<Job>) => {
    const bench = new Bench(Planner)
    const session = bench.open()
    for (const job of jobs) bench.call(session, "Planner.Plan", job)
    return { bench, session }
  }
  /** Applies a tick, and returns what it did. */
  const tick = (bench: Bench, nowMs: number, dateMs: number) => {
    bench.nowMs = nowMs
    bench.dateOffsetMs = dateMs - nowMs
    bench.apply()
    return bench.changes.splice(0).flatMap(([, , changes]) => changes)
  }

  it("gives handlers the date of the latest batch, also an earlier one", () => {
    const { bench, session } = start()
    for (const [nowMs, dateMs] of [[10, hourMs], [20, 5]] as const) {
      tick(bench, nowMs, dateMs)
      const expected = { _tag: "Success", value: { nowMs, dateMs } }
      expect([exitOf(bench.call(session, "Planner.Stamp")), bench.query("Planner.Look")]).toEqual([expected, expected])
    }
  })

  it("handles each row by its own clock, the most overdue first", () => {
    const { bench } = start(
      { name: "a", leasedUntilMs: 100 },
      { name: "b", startsAtMs: 100 },
      { name: "c", startsAtMs: 1090 },
      { name: "d", startsAtMs: 1110 },
    )
    expect([tick(bench, 10, 99), tick(bench, 20, 100)]).toEqual([[], ["b starts"]])
    expect(tick(bench, 200, 1200)).toEqual(["c starts", "a expires", "d starts"])
  })

  it("lets a handler take one reason at a time, if a row is due for both", () => {
    const { bench } = start({ name: "a", leasedUntilMs: 10, startsAtMs: 20 })
    expect([tick(bench, 30, 30), bench.defects]).toEqual([["a starts", "a expires"], []])
  })

  it("has no date under older rules, and lets the service's time stand in for it", () => {
    const bench = new Bench(Planner)
    bench.rules = ClusterVersion.assumed
    const session = bench.open()
    bench.call(session, "Planner.Plan", { name: "a", startsAtMs: 100 })
    expect(exitOf(bench.call(session, "Planner.Stamp"))).toMatchObject({ value: { dateMs: null } })
    expect([tick(bench, 99, hourMs), tick(bench, 100, 0)]).toEqual([[], ["a starts"]])
  })

  it("keeps the date, and the rows that it skips after a defect, in a snapshot", () => {
    const { bench } = start({ name: "stays", startsAtMs: 500 }, { name: "a", startsAtMs: 2000 })
    tick(bench, 10, 1000)
    const other = new Bench(Planner)
    other.restore(Image.decode(bench.image))
    expect(other.query("Planner.Look")).toMatchObject({ value: { nowMs: 10, dateMs: 1000 } })
    for (const one of [bench, other]) {
      one.defects.length = 0
      expect([tick(one, 20, 2000), one.defects.length]).toEqual([["a starts"], 0])
      expect([tick(one, 10_010, 2000), one.defects.length]).toEqual([[], 1])
    }
    expect(other.image).toEqual(bench.image)
  })
})

describe("A leader", () => {
  /** A replica whose wall clock the test can set, and the commands that it proposes. */
  const start = Effect.fnUntraced(function* (log: ReplicatedLogService) {
    // A replica without a host follows the latest rules only if the log already does.
    yield* log.propose(toCommand(batch(0, [])))
    const clock = yield* Clock.Clock
    const wall = { offMs: 0 }
    const commands: Array<Schema.Json> = []
    const propose: typeof log.propose = (command) => (commands.push(command), log.propose(command))
    const settable: Clock.Clock = Object.create(clock, {
      currentTimeMillisUnsafe: { value: () => clock.currentTimeMillisUnsafe() + wall.offMs },
    })
    const scripted = yield* scriptedOn({ ...log, propose }, { services: [Planner] }).pipe(
      Effect.provideService(Clock.Clock, settable),
    )
    const session = yield* scripted.open
    const startsAtMs = clock.currentTimeMillisUnsafe() + hourMs
    yield* scripted.call(session, 0, "Planner.Plan", { name: "a", startsAtMs })
    yield* scripted.close(session)
    const watch = scripted.watch("Planner", null)
    return { commands, scripted, wall, hasStarted: () => scripted.changes(watch).length > 0 }
  })

  world("writes nothing until a date has come, and no date while its clocks agree", (log) =>
    Effect.gen(function* () {
      const { commands, hasStarted } = yield* start(log)
      const before = commands.length
      yield* Effect.sleep(hourMs - 10)
      expect([commands.length - before, hasStarted()]).toEqual([0, false])
      yield* Effect.sleep(20)
      expect([commands.length - before, hasStarted()]).toEqual([1, true])
      expect(JSON.stringify(commands)).not.toContain("date")
    }))

  world("notices within a second that its wall clock was set forward", (log) =>
    Effect.gen(function* () {
      const { hasStarted, wall } = yield* start(log)
      wall.offMs = hourMs
      yield* Effect.sleep(1010)
      expect(hasStarted()).toBe(true)
    }))

  world("follows a wall clock that was set back, in reads and for rows", (log) =>
    Effect.gen(function* () {
      const { hasStarted, scripted, wall } = yield* start(log)
      yield* Effect.sleep(hourMs / 2)
      wall.offMs = -hourMs / 4
      const dateMs = (yield* Clock.currentTimeMillis) + wall.offMs
      expect(valueOf(yield* scripted.query("Planner.Look"))).toMatchObject({ dateMs })
      yield* Effect.sleep(hourMs * 3 / 4 - 10)
      expect(hasStarted()).toBe(false)
      yield* Effect.sleep(20)
      expect(hasStarted()).toBe(true)
    }))

  it.effect("reaches a date when a TestClock does", () =>
    Effect.gen(function* () {
      const { hasStarted } = yield* start(yield* memory.make(self))
      yield* TestClock.adjust(hourMs)
      yield* TestClock.adjust(0)
      expect(hasStarted()).toBe(true)
    }))
})

it.effect("A date that has passed while all nodes were down is due at once, although no time has passed for leases", () =>
  Effect.gen(function* () {
    const [planner, cluster] = [yield* Planner.client, yield* TestCluster]
    const before = yield* planner.Stamp()
    yield* planner.Plan({ name: "a", startsAtMs: (yield* Clock.currentTimeMillis) + 90_000 })
    yield* Effect.forEach(cluster.nodes, cluster.crash)
    yield* Effect.sleep(100_000)
    yield* Effect.forEach(cluster.nodes, cluster.restart, { concurrency: "unbounded" })
    yield* cluster.leader
    yield* Effect.sleep("1 second")
    expect(yield* planner.Waiting()).toBe(0)
    const after = yield* planner.Stamp()
    expect(after.nowMs - before.nowMs).toBeLessThan(20_000)
    expect(after.dateMs).toBeGreaterThan(before.nowMs + 100_000)
  }).pipe(Effect.provide(TestCluster.layer({ services: [Planner] }))))
