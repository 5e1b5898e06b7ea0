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

/** Simulates days with mishaps, which must pass, until they have reached these situations. */
const search = Effect.fnUntraced(function* (subject: Subject, situations: ReadonlyArray<string>) {
  let missing = situations
  for (let seed = 0; seed < 200 && missing.length > 0; seed++) {
    const plan = yield* Plan.plan(subject, seed, { durationMs: 30_000 })
    if (!JSON.stringify(plan.setup.mix).includes(`"mishaps":0.`)) continue
    const { verdict } = yield* Day.live(plan)
    expect(verdict.violations, `seed ${seed}`).toEqual([])
    missing = missing.filter((situation) => !verdict.situations[situation])
  }
  expect(missing).toEqual([])
})

/** Does that with days of one node. */
const reach = (subject: Subject, situations: ReadonlyArray<string>) =>
  Effect.flatMap(withNodeCount(subject, 1), (alone) => search(alone, situations))

const acrossVersions = "a transaction whose calls ran in different versions"

it.effect("days of deploys pass, and reach their situations", () =>
  // With a machine of its own, the subject leaves out the drawn services, which have their own tests.
  reach(deploys({ machine: StateMachine }), [
    ...rolloutSituations,
    ...machineSituations,
    ...logFaultSituations,
    ...depotSituations.filter((situation) => situation !== acrossVersions),
  ]))

// Hardly any drawn day has both, so a search among those would need a lucky seed.
it.effect("days with many transactions and many deploys pass, and a transaction outlasts a deploy", () => {
  const depot = { stock: { count: 12, padding: 0 }, deployEveryMs: 1500, maxLength: null, transactions: 0.6 }
  const config = { ...quiet(1), ...depot, clients: 3, thinkMs: 100, mishaps: 0.03 }
  const draw = Effect.sync(() => setupOfDeploys(config, multiPaxos, {}))
  return search({ ...deploys({ machine: StateMachine }), draw }, [acrossVersions])
})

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
