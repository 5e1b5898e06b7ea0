import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { multiPaxos } from "../../../src/protocols/multipaxos/layer.ts"
import { StateMachine } from "../../../src/replicated/machine/StateMachine.ts"
import { depotSituations } from "../../../src/testing/builtin/deploys/DepotClients.ts"
import { rolloutSituations } from "../../../src/testing/builtin/deploys/Rollouts.ts"
import { machineSituations, setupOfDeploys } from "../../../src/testing/builtin/deploys/subject.ts"
import { drawDayOfSeats } from "../../../src/testing/builtin/workloads/seats.ts"
import { logFaultSituations } from "../../../src/testing/campaign/claims.ts"
import { Day, deploys, keyValue, Plan, type Subject, withNodeCount } from "../../../src/testing/campaign/mod.ts"
import { Knobs } from "../../../src/testing/simulation/Knobs.ts"
import { quiet } from "../../catalogue/witnesses/deployed.ts"
import { neverMs, scripted, testify } from "../../catalogue/witnesses/Witness.ts"
import { synod } from "../../cli/program.ts"

/** Simulates days of one node with mishaps, which must pass, until they have reached these situations. */
const reach = Effect.fnUntraced(function* (subject: Subject, situations: ReadonlyArray<string>) {
  const alone = yield* withNodeCount(subject, 1)
  let missing = situations
  for (let seed = 0; seed < 200 && missing.length > 0; seed++) {
    const plan = yield* Plan.plan(alone, seed, { durationMs: 30_000 })
    if (!JSON.stringify(plan.setup.mix).includes(`"mishaps":0.`)) continue
    const { verdict } = yield* Day.live(plan)
    expect(verdict.violations, `seed ${seed}`).toEqual([])
    missing = missing.filter((situation) => !verdict.situations[situation])
  }
  expect(missing).toEqual([])
})

it.effect("days of deploys pass, and reach their situations", () =>
  // With a machine of its own, the subject leaves out the drawn services, which have their own tests.
  reach(deploys({ machine: StateMachine }), [
    ...rolloutSituations,
    ...machineSituations,
    ...logFaultSituations,
    ...depotSituations,
  ]))

it.effect("days of any other service meet the mishaps of a log too", () => reach(keyValue(), logFaultSituations))

it.effect("days of seats pass, and the model judges their imports and bookings", () =>
  Effect.forEach(
    [0, 1, 2],
    Effect.fnUntraced(function* (seed) {
      const { verdict } = yield* Day.live(
        yield* Plan.plan({ ...deploys(), draw: drawDayOfSeats }, seed, { small: true }),
      )
      expect(verdict.violations).toEqual([])
      expect(verdict.judged?.["a guarded call or an operator's request, against a model"]).toBeGreaterThan(3)
    }),
  ))

it("deploys are refused where every replica runs the handlers", async () => {
  const { err } = await synod("simulate", "--service", "deploys", "--protocol", "pbft")
  expect(err).toContain("deploys cannot be simulated on pbft: there every replica runs the handlers")
})

it.effect("a day blames no handler for a failure that it has planted in the store of rows", () => {
  const onFailingStore = {
    ...quiet(1),
    clients: 3,
    thinkMs: 200,
    heapLength: 20,
    compactAfterLength: 1_000_000,
    rowFailures: 0.02,
  }
  const depot = { stock: { count: 12, padding: 0 }, deployEveryMs: neverMs, maxLength: null }
  const day = () => scripted(setupOfDeploys({ ...onFailingStore, ...depot }, multiPaxos, {}), () => Effect.sleep(6000))
  return Effect.map(
    Effect.provideService(testify(deploys(), day), Knobs, { maxCachedLength: 4, maxScanRows: 1 }),
    ({ violations }) => expect(violations).toEqual([]),
  )
})
