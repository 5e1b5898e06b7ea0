/** The results of jobs that an earlier version's worker has made pass their migrations. */
import { expect, it } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { Actor, Job, Migration, ReadOnly } from "@synod/synod"
import { WorkflowJob } from "@synod/synod/effect"
import { TestCluster } from "@synod/synod/testing"
import * as Admin from "../../src/actors/admin.ts"
import { inCluster } from "./fixture.ts"

const Amount = Schema.Struct({ amount: Schema.Int })

const scaled = (name: string, factor: number, more = {}) =>
  Migration.payload(name, { from: Amount, to: Amount, convert: ({ amount }) => ({ amount: factor * amount }), ...more })

const inCents = { success: [scaled("cents", 100)], error: [scaled("lacking cents", 100)] }

const Till = Actor.make("Till", {
  rpcs: RpcGroup.make(
    Rpc.make("Sell", { payload: { euros: Schema.Int } }),
    Rpc.make("Seen", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
  ),
})

/** A job answers in euros, or in cents if it has steps. While the till is shut, results wait. */
const versionWith = (resultMigrations: Job.ResultSteps, { isShut = false } = {}) => {
  const factor = resultMigrations.success?.length === 1 ? 100 : 1
  const Charge = Job.make("Charge", {
    payload: Schema.Int,
    success: Amount,
    error: Amount,
    resultMigrations,
    run: (euros) => {
      if (euros === 0) return Effect.die("nothing to charge")
      return euros > 0 ? Effect.succeed({ amount: factor * euros }) : Effect.fail({ amount: factor * euros })
    },
  })
  const server = Actor.implement(Till, {
    state: Schema.Array(Schema.String),
    initial: [],
    uses: [Charge],
    handlers: { Sell: ({ euros }) => Charge.enqueue(euros), Seen: (_, till) => till.state },
    onResult: {
      Charge: ({ result }, till) => {
        const ended = Result.merge(result)
        const text = "amount" in ended ? `${result._tag} ${ended.amount}` : ended._tag
        return isShut ? Effect.die("shut") : Effect.asVoid(till.update((seen) => [...seen, text]))
      },
    },
  })
  return { Charge, server }
}

const deploy = (...given: Parameters<typeof versionWith>) =>
  TestCluster.use(({ deploy }) => deploy([versionWith(...given).server]))

const sell = Effect.fnUntraced(function* (...amounts: ReadonlyArray<number>) {
  for (const euros of amounts) yield* (yield* Till.client)().Sell({ euros })
  yield* Effect.sleep("1 second")
})

const seenLater = Effect.delay(Effect.flatMap(Till.client, (till) => till().Seen()), "30 seconds").pipe(
  Effect.map((seen) => seen.toSorted()),
)

const faults = Effect.flatMap(
  Admin.contractOf("Till").client,
  ({ _messages }) =>
    Effect.map(_messages({ limit: 10, onlyFaulty: true }), ({ rows }) => rows.map(({ fault }) => fault?.error)),
)

const shut = { services: [versionWith({}, { isShut: true }).server] }

inCluster("waiting successes and errors are converted once, and new ones stay as they are", function* () {
  yield* sell(3, -4, 0)
  yield* deploy(inCents)
  yield* sell(5, -6)
  expect(yield* seenLater).toEqual(["Failure -400", "Failure -600", "JobFailed", "Success 300", "Success 500"])
}, shut)

inCluster("a new result waits under a version without its step, and a reversal brings it back", function* () {
  yield* sell(3)
  yield* deploy(inCents, { isShut: true })
  yield* sell(5)
  yield* deploy({})
  expect(yield* seenLater).toEqual(["Success 3"])
  expect(yield* faults).toEqual([expect.stringContaining("its result has had a migration that this version lacks")])
  yield* deploy({ success: [...inCents.success, scaled("euros", 0.01, { reverses: "cents" })] })
  expect(yield* seenLater).toEqual(["Success 3", "Success 5"])
}, shut)

/** The nodes of one version, with the worker of another. */
const mixed = (ofNodes: Job.ResultSteps, ofWorker: Job.ResultSteps) => ({
  services: [{ ...versionWith(ofNodes).server, singletons: { ...versionWith(ofWorker).server.singletons } }],
})

inCluster("the result of an earlier version's worker is converted", function* () {
  yield* sell(3)
  expect(yield* seenLater).toEqual(["Success 300"])
}, mixed(inCents, {}))

inCluster("such a result waits while its step fails, and goes on once that is corrected", function* () {
  yield* sell(3)
  expect(yield* faults).toEqual([expect.stringContaining('its result fails the migration "cents"')])
  yield* deploy(inCents)
  expect(yield* seenLater).toEqual(["Success 300"])
}, mixed({ success: [scaled("cents", NaN)] }, {}))

inCluster("the result of a later version's worker waits for the nodes, and needs no operator", function* () {
  yield* sell(3)
  expect(yield* Effect.flatMap(Till.client, (till) => till().Seen())).toEqual([])
  yield* deploy(inCents)
  expect(yield* seenLater).toEqual(["Success 300"])
}, mixed({}, inCents))

const latest = versionWith(inCents)

inCluster("a result that a test gives has the present form", function* () {
  yield* sell(3)
  for (const job of yield* TestCluster.jobs(latest.Charge)) yield* job.succeed({ amount: 300 })
  expect(yield* seenLater).toEqual(["Success 300"])
}, { services: [latest.server], workers: "none" })

it("steps that do not say what they convert are refused", () => {
  expect(() => versionWith(inCents.success as never)).toThrow("write { success: [step] } or { error: [step] }")
  expect(() => versionWith({ sucess: [] } as never)).toThrow('"sucess"')
  expect(() => versionWith({ error: [...inCents.error, ...inCents.error] })).toThrow("two migrations are named")
})

it("a job that starts a workflow takes no steps, since its worker cannot tell which version has made the result", () => {
  const Ship = Workflow.make("Ship", { payload: Amount, idempotencyKey: () => "one" })
  expect(() => WorkflowJob.make(Ship, { resultMigrations: inCents } as never)).toThrow('"resultMigrations"')
})
