import { expect, it } from "@effect/vitest"
import { Array as Arr, Clock, Effect, Exit, Fiber, Layer, Schema, Scope } from "effect"
import { Activity, DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import * as Synod from "../../src/effect/mod.ts"
import { Workflows } from "../../src/services/stores/workflow/service.ts"
import { spawn } from "../../src/testing/builtin/stores/Process.ts"
import { counted, inGroup, refusing } from "./group.ts"
import { diary, engine, execute, grant, runner, running, start, Trip, Visa } from "./trips.ts"

const lostLeases = counted("synod_workflow_lost_leases_total", { workflow: "Trip" })
const show = (id = "1") => Effect.flatMap(Workflows.client, (group) => group.Show({ workflow: "Trip", id }))

it.effect(
  "another runner goes on soon after the lease, repeats only the unfinished activity, and compensates nothing",
  inGroup(function* ({ warnings }) {
    const { booking, noted, step } = diary()
    const code = () => Effect.andThen(booking, step("pay", 4000))
    const first = yield* runner(code)
    yield* first.run(start)
    const second = yield* runner(code)
    yield* Effect.delay(first.kill, 3000)
    yield* Effect.sleep("31 seconds")
    expect(noted).toEqual(["book", "pay"])
    expect(yield* Effect.timeout(second.run(execute()), 1010 + 4000)).toBe("pay 3")
    expect(noted).toEqual(["book", "pay", "pay"])
    expect(yield* lostLeases).toBe(1)
    expect(warnings).toContainEqual(expect.stringContaining('execution "1" of "Trip" lost its lease'))
  }),
)

it.effect(
  "a runner that stalled while another took over saves no result, and starts no further activity",
  inGroup(function* () {
    const { booking, noted, step } = diary()
    const code = () => Effect.andThen(booking, Effect.tap(step("pay", 1000), step("fly")))
    const first = yield* runner(code)
    yield* first.run(start)
    yield* runner(code)
    yield* first.stall("45 seconds")
    expect(yield* first.run(execute())).toBe("pay 3")
    expect(noted).toEqual(["book", "pay", "pay", "fly"])
  }),
)

it.effect.each([1, 2, 3])(
  "the only runner repeats nothing, however long it stalls or is cut off: seed %i",
  (seed) =>
    inGroup(function* () {
      const { noted, step } = diary()
      const only = yield* runner(() => Effect.tap(step("pay", 100_000), step("fly", 100_000)))
      yield* only.run(start)
      yield* only.stall("90 seconds")
      yield* Effect.delay(only.cutOff("90 seconds"), "15 seconds")
      expect([yield* only.run(execute()), noted]).toEqual(["pay 1", ["pay", "fly"]])
      expect(yield* lostLeases).toBe(0)
    }, seed)(),
)

it.effect(
  "a runner keeps its execution through the loss of the leader and a stall of 25 seconds, beside another runner",
  inGroup(function* (group) {
    const { noted, step } = diary()
    const first = yield* runner(() => step("pay", 60_000))
    yield* first.run(start)
    yield* runner(() => step("pay", 60_000))
    yield* Effect.delay(Effect.andThen(group.killLeader, first.stall("25 seconds")), 6000)
    expect([yield* first.run(execute()), noted]).toEqual(["pay 1", ["pay"]])
  }),
)

it.effect(
  "a runner that cannot renew its leases says so",
  inGroup(function* ({ warnings }) {
    const { run } = yield* refusing("not today", "Extend")(runner(() => diary().step("pay", 8000)))
    yield* run(execute())
    expect(warnings).toEqual([expect.stringMatching(/^cannot renew the leases .*not today/)])
  }),
)

/** Starts a trip in a runner, and stops that in good order. Returns how long the stop took. */
const startAndStop = Effect.fnUntraced(function* (layer: ReturnType<typeof running>) {
  const scope = yield* Scope.make()
  yield* Effect.provideContext(start, yield* Layer.buildWithScope(layer, scope))
  const sinceMs = yield* Clock.currentTimeMillis
  yield* Scope.close(scope, Exit.void)
  return (yield* Clock.currentTimeMillis) - sinceMs
})

it.effect(
  "a runner that stops saves the activities that finish, starts no more, and hands over at once",
  inGroup(function* () {
    const { booking, noted, step } = diary()
    const branches = [Effect.andThen(step("pack", 500), step("ship")), step("pay", 2000)]
    const code = () => Effect.as(Effect.andThen(booking, Effect.all(branches, { concurrency: 2 })), "done")
    expect(yield* startAndStop(running(code))).toBeCloseTo(1900, -2)
    expect(noted.toSorted()).toEqual(["book", "pack", "pay"])
    expect(yield* Effect.timeout((yield* runner(code)).run(execute()), 100)).toBe("done")
    expect(noted.toSorted()).toEqual(["book", "pack", "pay", "ship"])
  }),
)

it.effect(
  "a runner that stops cuts off an activity after its termination timeout, and compensates nothing",
  inGroup(function* () {
    const { booking, noted, step } = diary()
    const code = () => Effect.andThen(booking, step("pay", 20_000))
    expect(yield* startAndStop(running(code))).toBeCloseTo(15_000, -2)
    expect(yield* show()).toMatchObject({ state: "ready", setbacks: 0 })
    expect(noted).toEqual(["book", "pay"])
  }),
)

it.effect(
  "a runner that stops does not wait for a child that runs elsewhere",
  inGroup(function* () {
    const Leg = Workflow.make("Leg", { payload: {}, success: Schema.String, idempotencyKey: () => "" })
    const leg = WorkflowEngine.WorkflowEngine.use(({ execute }) => execute(Leg, { executionId: "1", payload: {} }))
    expect(yield* startAndStop(running(() => leg))).toBeLessThan(100)
    expect(yield* show()).toMatchObject({ state: "ready" })
  }),
)

it.effect(
  "a runner keeps to its limit, and takes the next execution as soon as there is room",
  inGroup(function* () {
    let [now, most] = [0, 0]
    const work = Effect.all([
      Effect.sync(() => most = Math.max(most, ++now)),
      Effect.sleep(1000),
      Effect.sync(() => now--),
    ])
    const code = () => Activity.make({ name: "work", success: Schema.String, execute: Effect.as(work, "done") })
    const { run } = yield* runner(code, { concurrency: 40 })
    yield* Effect.timeout(run(Effect.forEach(Arr.range(1, 120), (id) => execute(`${id}`), { concurrency: 120 })), 3100)
    expect(most).toBe(40)
  }),
)

const inActivity = (id: string) =>
  Activity.make({ name: "ask", success: Schema.String, error: Schema.String, execute: execute(id) })

it.effect.each([["in their code", execute], ["in an activity", inActivity]] as const)(
  "parents that wait for their children %s do not take all room",
  ([, child]) =>
    inGroup(function* () {
      const { run } = yield* runner((id) => id.length < 3 ? child(`${id}.`) : Effect.succeed("deep"), {
        concurrency: 2,
      })
      const all = Effect.forEach(["1", "2", "3", "4", "5"], (id) => execute(id), { concurrency: 5 })
      expect(yield* Effect.timeout(run(all), 100)).toEqual(Arr.replicate("deep", 5))
    })(),
)

it.effect.each([0, -1, 1.5, NaN])("a concurrency of %d is refused", (concurrency) =>
  inGroup(function* () {
    const defect = yield* Effect.flip(
      Effect.catchDefect(Layer.build(Synod.WorkflowEngine.layer({ concurrency })), Effect.fail),
    )
    expect(String(defect)).toContain("set a whole number from 1 on")
  })())

it.effect.each([1, 2, 3])(
  "an execution that kills every runner lets the one beside it end: seed %i",
  (seed) =>
    inGroup(function* () {
      const options = { lease: 4000 }
      let kills = 0
      const { step } = diary()
      const supervise = Effect.forever(Effect.gen(function* () {
        let isDead = false
        const code = (id: string) =>
          Effect.andThen(
            step("begin"),
            id === "1" ? Effect.andThen(Effect.sync(() => isDead = true), Effect.never) : step("scan", 500),
          )
        const process = yield* runner(code, options)
        while (!isDead) yield* Effect.sleep(50)
        kills++
        yield* process.kill
      }))
      const caller = yield* spawn(engine)
      yield* caller.run(Effect.andThen(start, execute("2", true)))
      const supervisor = yield* Effect.forkChild(supervise)
      expect(yield* Effect.timeout(caller.run(execute("2")), "1 minute")).toMatch(/^scan/)
      expect(kills).toBeLessThanOrEqual(2)
      yield* Fiber.interrupt(supervisor)
      expect(yield* show()).toMatchObject({ lastError: "its runner was silent for longer than its lease of 4000 ms" })
    }, seed)(),
)

/** Starts a trip whose payload the runners' code cannot read. */
const startUnreadable = Effect.flatMap(
  Workflows.client,
  (group) => group.Execute({ workflow: "Trip", id: "1", payload: "null", parent: null }),
)

it.effect(
  "an execution that the code cannot read backs off with its reason, and ends when it is interrupted",
  inGroup(function* () {
    const { run } = yield* runner(() => Effect.succeed("read"))
    yield* Effect.andThen(startUnreadable, Effect.sleep("20 seconds"))
    const { lastError, setbacks, state } = yield* show()
    expect([state, lastError]).toEqual(["retrying", expect.stringContaining("Expected")])
    expect(setbacks).toBeLessThan(6)
    expect(yield* run(execute("2"))).toBe("read")
    yield* run(Trip.interrupt("1"))
    expect(Exit.hasInterrupts(yield* Effect.timeout(run(Effect.exit(execute())), "5 seconds"))).toBe(true)
  }),
)

it.effect(
  "an execution is stuck after ten attempts without progress, and a retry starts the count again",
  inGroup(function* () {
    const group = yield* Workflows.client
    const wanted = { workflow: "Trip", runner: yield* group.Join(), most: 1, mostRoots: 1, leaseMs: 1000 }
    yield* startUnreadable
    for (const number of Arr.range(1, 10)) {
      const { assignments } = yield* group.Take({ ...wanted, number })
      expect(assignments).toHaveLength(1)
      for (const { ticket } of assignments) yield* group.Release({ ticket, problem: "no luck" })
      if (number < 10) yield* group.Resume({ key: "4:Trip1:1", interruption: "none" })
    }
    expect(yield* show()).toMatchObject({ state: "stuck", lastError: expect.stringMatching(/^10 attempts.*no luck$/) })
    const { run } = yield* spawn(engine)
    expect(yield* run(Trip.poll("1"))).toMatchObject({ value: { _tag: "Suspended", failed: true } })
    yield* group.Retry({ workflow: "Trip", id: "1" })
    expect(yield* show()).toMatchObject({ state: "ready", setbacks: 0, lastError: null })
  }),
)

it.effect(
  "a request for executions that is repeated gets the same ones",
  inGroup(function* () {
    const group = yield* Workflows.client
    yield* (yield* spawn(engine)).run(Effect.andThen(start, execute("2", true)))
    const wanted = { workflow: "Trip", runner: yield* group.Join(), number: 0, most: 1, mostRoots: 1, leaseMs: 1000 }
    expect(yield* group.Take(wanted)).toEqual(yield* group.Take(wanted))
    expect(yield* show("2")).toMatchObject({ state: "ready" })
  }),
)

it.effect(
  "a defect that the workflow does not capture runs its activity again later, and compensates nothing",
  inGroup(function* () {
    const { booking, noted } = diary()
    let attempts = 0
    const flaky = Effect.suspend(() => ++attempts < 3 ? Effect.die("on fire") : Effect.succeed("paid"))
    const pay = Activity.make({ name: "pay", success: Schema.String, execute: flaky })
    const { run } = yield* runner(() => Effect.andThen(booking, pay), {}, Trip.annotate(Workflow.CaptureDefects, false))
    expect([yield* run(execute()), noted]).toEqual(["paid", ["book"]])
  }),
)

it.effect(
  "a runner of the last release and a new one take turns with an execution",
  inGroup(function* () {
    const group = yield* Workflows.client
    const { noted, step } = diary()
    yield* (yield* spawn(engine)).run(start)
    const { assignments } = yield* group.Claim({ workflow: "Trip", most: 1, leaseMs: 1500 })
    const json = '{"_tag":"Success","value":"paid before"}'
    for (const { ticket } of assignments) yield* group.Record({ ticket, name: "activity 1 pay", json })
    const { run } = yield* runner(() => Effect.tap(step("pay"), DurableDeferred.await(Visa)))
    expect([yield* run(Effect.andThen(grant("yes"), execute())), noted]).toEqual(["paid before", []])
    expect(yield* group.Poll({ key: "4:Trip1:1" })).toMatchObject({ json: expect.stringContaining("paid before") })
  }),
)

it.effect(
  "an execution goes on although its runner could not give it back during an outage",
  inGroup(function* (group) {
    let attempts = 0
    const flaky = Effect.suspend(() =>
      ++attempts === 1 ? Effect.delay(Effect.die("on fire"), 1000) : Effect.succeed("paid")
    )
    const pay = Activity.make({ name: "pay", success: Schema.String, execute: flaky })
    const { run } = yield* runner(() => pay, {}, Trip.annotate(Workflow.CaptureDefects, false))
    yield* Effect.all([run(start), group.killAll, Effect.delay(group.restartAll, "20 seconds")])
    expect(yield* Effect.timeout(run(execute()), "1 minute")).toBe("paid")
  }),
)
