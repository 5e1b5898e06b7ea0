/** Messages, timers and jobs that an earlier version has made pass the migrations of their payloads. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { Actor, Job, Migration, ReadOnly, TimeLimit } from "@synod/synod"
import { WorkflowJob } from "@synod/synod/effect"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { migrationsOf, type PayloadMigrations } from "../../src/actors/PayloadMigrations.ts"
import { realWatchdog, within } from "../../src/internal/time/timeLimit.ts"
import { preflight } from "../../src/replicated/machine/deploy/preflight.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import { finish } from "../../src/replicated/machine/snapshot/Work.ts"
import { Queues } from "../../src/services/stores/queue/service.ts"
import { MemoryEngine } from "../../src/storage/rows/Engine.ts"
import { Stores } from "../../src/storage/rows/Store.ts"
import * as Admin from "../../src/actors/admin.ts"
import { at, keysIn } from "../partitions/fixture.ts"
import { Bench } from "../replicated/Bench.ts"
import { inCluster } from "./fixture.ts"

const Amount = Schema.Struct({ amount: Schema.Int })
const Payment = Schema.Struct({ ...Amount.fields, note: Schema.String })

const scaled = (name: string, convert: (amount: number) => number, more = {}) =>
  Migration.payload(name, { from: Amount, to: Amount, convert: ({ amount }) => ({ amount: convert(amount) }), ...more })

const refuse = (): never => {
  throw new Error("unlucky")
}

const toCents = scaled("cents", (euros) => euros === 13 ? refuse() : 100 * euros)
const toEuros = scaled("euros", (cents) => cents / 100, { reverses: "cents" })

/** A till writes down what reaches it. `Later` makes a message, a timer or a job that waits for a minute. */
const versionWith = (migrations: ReadonlyArray<Migration.OfPayload>, { isDown = false } = {}) => {
  const Till = Actor.make("Till", {
    key: Schema.String,
    rpcs: RpcGroup.make(
      Rpc.make("Pay", { payload: Payment }).annotate(Actor.Migrations, migrations),
      Rpc.make("Later", { payload: Payment }),
      Rpc.make("Seen", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
    ),
  })
  const Charge = Job.make("Charge", {
    payload: Payment,
    migrations,
    success: Schema.Int,
    run: ({ amount }) => isDown ? Effect.fail("down") : Effect.succeed(amount),
  })
  const server = Actor.implement(Till, {
    state: Schema.Array(Schema.String),
    initial: [],
    uses: [Charge],
    handlers: {
      Pay: ({ amount, note }, till) => Effect.asVoid(till.update((seen) => [...seen, `${note} ${amount}`])),
      *Later(payment, till) {
        const after = "1 minute"
        if (payment.note === "message") yield* Till.send("other", { after }).Pay(payment)
        if (payment.note === "timer") yield* till.timer(`${payment.amount}`, { after }).Pay(payment)
        if (payment.note === "job") yield* Charge.enqueue(payment)
      },
      Seen: (_, till) => till.state,
    },
    onResult: {
      Charge: ({ payload, result }, till) =>
        Effect.asVoid(
          till.update((seen) => [...seen, `job ${payload.amount}, ran with ${"success" in result && result.success}`]),
        ),
    },
  })
  return { Till, services: [server] }
}

const first = versionWith([], { isDown: true })

const makeAll = Effect.fnUntraced(function* (amount: number) {
  const till = (yield* first.Till.client)("own")
  for (const note of ["message", "timer", "job"]) yield* till.Later({ amount, note })
})

const seenLater = Effect.gen(function* () {
  yield* Effect.sleep("3 minutes")
  const at = yield* first.Till.client
  return [...yield* at("own").Seen(), ...yield* at("other").Seen()].sort()
})

const faults = Effect.flatMap(
  Admin.contractOf("Till").client,
  ({ _messages }) =>
    Effect.map(_messages({ limit: 10, onlyFaulty: true }), ({ rows }) => rows.map(({ fault }) => fault?.error)),
)

const deploy = (...given: Parameters<typeof versionWith>) =>
  TestCluster.use(({ deploy }) => deploy(versionWith(...given).services))

const options = { services: first.services }

inCluster("old payloads are converted once, keep their other fields, and new ones stay as they are", function* () {
  yield* makeAll(3)
  yield* deploy([toCents])
  yield* makeAll(7)
  expect(yield* seenLater).toEqual([
    "job 300, ran with 300",
    "job 7, ran with 7",
    "message 300",
    "message 7",
    "timer 300",
    "timer 7",
  ])
}, options)

inCluster("a rollback brings back every payload, also one for which the step has failed", function* () {
  yield* Effect.forEach([3, 13], makeAll)
  yield* deploy([toCents], { isDown: true })
  yield* makeAll(700)
  yield* deploy([toCents, toEuros])
  expect(yield* seenLater).toEqual([
    ...["job 13, ran with 13", "job 3, ran with 3", "job 7, ran with 7"],
    ...["message 13", "message 3", "message 7", "timer 13", "timer 3", "timer 7"],
  ])
  expect(yield* faults).toEqual([])
}, options)

inCluster("a payload for which the step fails waits until the step is corrected", function* () {
  yield* makeAll(13)
  yield* deploy([toCents])
  expect(yield* seenLater).toEqual([])
  expect(yield* faults).toEqual(Array(3).fill(expect.stringContaining('fails the migration "cents" (unlucky)')))
  yield* deploy([scaled("cents", (euros) => 100 * euros)])
  expect(yield* seenLater).toEqual(["job 1300, ran with 1300", "message 1300", "timer 1300"])
}, options)

inCluster("a version without the step does not take a new payload for an old one", function* () {
  yield* deploy([toCents], { isDown: true })
  yield* makeAll(300)
  yield* deploy([])
  expect(yield* seenLater).toEqual([])
  expect(yield* faults).toEqual(Array(3).fill(expect.stringContaining("a migration that this version lacks")))
}, options)

inCluster("a step that is listed before a deployed one converts nothing twice", function* () {
  yield* deploy([toCents], { isDown: true })
  yield* makeAll(300)
  yield* deploy([scaled("inserted", (same) => same), toCents])
  expect(yield* seenLater).toEqual([])
  expect(yield* faults).toEqual(Array(3).fill(expect.stringContaining("or lists in another order")))
}, options)

inCluster("a worker stops an endless step of a job that was ready before the deploy", function* () {
  const withoutWorkers = first.services.map((one) => ({ ...one, singletons: {} }))
  yield* TestCluster.use(({ deploy }) => deploy(withoutWorkers))
  const till = (yield* first.Till.client)("own")
  yield* till.Later({ amount: 3, note: "job" })
  // By then the leader checks a waiting job only once a minute.
  yield* Effect.sleep("130 seconds")
  yield* deploy([scaled("slow", (amount) => (busyFor(8000), amount))])
  expect(yield* Effect.repeat(Effect.delay(faults, 100), { until: ({ length }) => length > 0, times: 100 }))
    .toEqual([expect.stringContaining("the migrations of its payload were stopped")])
}, { ...options, timeLimits: true })

it("preflight passes waiting payloads through the steps, and counts them", () => {
  const bench = new Bench(...first.services, Queues)
  for (const note of ["message", "timer", "job"]) {
    bench.call(bench.open(), "Till.Later", { key: "own", payload: { amount: 13, note } })
  }
  const findingsWith = (...steps: ReadonlyArray<Migration.OfPayload>) => {
    const source = { parts: bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
    const { findings } = finish(preflight([...versionWith(steps).services, Queues].map(compile), source, []))
    return Object.groupBy(findings, ({ fails }) => fails ? "failures" : "notes")
  }
  expect(findingsWith(toCents).failures?.map(({ text }) => text))
    .toEqual(Array(3).fill(expect.stringContaining('fails the migration "cents"')))
  expect(findingsWith(toCents, toEuros).failures).toBeUndefined()
  expect(findingsWith(scaled("same", (amount) => amount)).notes?.map(({ text }) => text).sort()).toEqual([
    'the migration "same" of Till.Charge has 1 waiting payload to convert',
    'the migration "same" of Till.Pay has 2 waiting payloads to convert',
  ])
  expect(findingsWith()).toEqual({})
})

const endless = scaled("cents", (euros) => {
  while (euros === 13);
  return 100 * euros
})

it("a step that never ends for a payload counts as failed, once, within the time limit of its run", () => {
  const waiting = { payload: JSON.stringify({ payload: { amount: 13 } }) }
  const stepsOf = (...steps: ReadonlyArray<Migration.OfPayload>) =>
    migrationsOf(Rpc.make("Pay").annotate(Actor.Migrations, steps).annotate(TimeLimit, "400 millis"))
  // A busy machine gives the step up to 13 times its limit.
  const read = (steps: PayloadMigrations, limitMs: number) => within(limitMs, () => steps.read(waiting))
  const [deployed, rolledBack] = [stepsOf(endless), stepsOf(endless, toEuros)]
  expect(() => read(deployed, 60_000)).toThrow('its payload takes too long in the migration "cents"')
  expect(() => read(deployed, 150)).toThrow("takes too long")
  expect(read(rolledBack, 60_000)).toMatchObject({ value: { payload: { amount: 13 } } })
})

it("preflight gives each payload that needs a step a time limit of its own, and names an endless step", () => {
  const bench = new Bench(...first.services, Queues)
  for (let amount = 1; amount <= 20; amount++) {
    bench.call(bench.open(), "Till.Later", { key: "own", payload: { amount, note: "timer" } })
  }
  const limits: Array<number> = []
  const counted: typeof within = (ms, run) => (limits.push(ms), within(ms, run))
  const failuresWith = (...steps: ReadonlyArray<Migration.OfPayload>) => {
    const source = { parts: bench.image, stores: new Stores(new MemoryEngine(Effect.void)) }
    const program = [...versionWith(steps).services, Queues].map(compile)
    const { findings } = finish(preflight(program, source, [], undefined, { ...realWatchdog, within: counted }))
    return findings.filter(({ fails }) => fails).map(({ text }) => text)
  }
  expect(failuresWith(endless)).toEqual([
    expect.stringMatching(/^1 waiting timer .* too long in the migration "cents"/),
  ])
  expect(limits.filter((ms) => ms >= 30_000).length).toBeGreaterThan(20)
  expect(failuresWith(endless, toEuros)).toEqual([])
})

it("steps in the wrong list, with one name, or that reverse nothing are refused", () => {
  const ofRows = Migration.rows("rows", { table: "state.actors", from: Amount, to: Amount, convert: (same) => same })
  expect(() => versionWith([ofRows as never])).toThrow(/"Till.Pay".*does not come from Migration.payload/)
  expect(() => versionWith([toCents, toCents])).toThrow('two migrations are named "cents"')
  expect(() => versionWith([toEuros])).toThrow('reverses "cents", but no earlier step')
  expect(() => Actor.make("Till", { rpcs: RpcGroup.make(Rpc.make("Pay")).annotate(Actor.Migrations, [toCents]) }))
    .toThrow("has Actor.Migrations on its group")
  const Ship = Workflow.make("Ship", { payload: Amount, idempotencyKey: () => "one" })
  expect(() => WorkflowJob.make(Ship, { migrations: [toEuros] })).toThrow(/the job "Ship".*reverses "cents"/)
  const Empty = Actor.make("Empty", { rpcs: RpcGroup.make() })
  expect(() => compile(Actor.implement(Empty, { handlers: {}, migrations: [toCents as never] })))
    .toThrow("list it with its procedure")
})

inCluster("a payload that waits in a channel is converted in its receiver's partition", function* () {
  const tills = yield* first.Till.client
  const senders = [keysIn(0, 128, 1).join(), keysIn(128, 256, 1).join()]
  for (const sender of senders) yield* tills(sender).Later({ amount: 3, note: "message" })
  yield* at(1, TestCluster.use(({ isolate }) => isolate))
  yield* Effect.sleep("2 minutes")
  expect(yield* tills("other").Seen()).toEqual(["message 3"])
  for (const number of [0, 1]) yield* at(number, deploy([toCents]))
  yield* at(1, TestCluster.use(({ heal }) => heal))
  expect(yield* seenLater).toEqual(["message 3", "message 300"])
}, { ...options, partitions: 2 })
