/**
 * Transactions over two clusters of the deployed node, as the subject of a campaign.
 *
 * @module
 */
import { Clock, Effect, Fiber, FiberSet, Random, type Scope } from "effect"
import * as Table from "../../../model/Table.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import { Bank } from "../../bank/Bank.ts"
import { clientPortOf } from "../../cluster/Site.ts"
import { Dice } from "../../faults/Dice.ts"
import { logSituations } from "../claims.ts"
import type { Deployment } from "../node/Deployment.ts"
import { machinesOf } from "../node/Mix.ts"
import { recoveryMs } from "../node/Recovery.ts"
import { lenient } from "../node/situations.ts"
import type { Software } from "../node/software.ts"
import * as Node from "../node/trial.ts"
import { answerMs } from "../services/load.ts"
import type { Stage, Subject, Trial } from "../Subject.ts"
import { Customers } from "./Customers.ts"
import { openingOf } from "./errands.ts"
import { Inspector } from "./Inspector.ts"
import { Ledger } from "./Ledger.ts"
import { Line } from "./Line.ts"
import { type Both, both, cities, type City, drawFor, drawProtocols, faultsOf, type Mix, otherThan } from "./Mix.ts"
import { bankSituations } from "./situations.ts"
import { together } from "./together.ts"

/** Where a test can plant a bug. */
export interface Bug {
  /** The state machine of the nodes. */
  readonly machine?: typeof StateMachine
  /** Stands between a transaction and each of its clients. */
  readonly client?: (own: ReplicatedClientService) => ReplicatedClientService
}

/** How long records may outlive the load: the longest timeout of a transaction, and then some elections. */
const tidyMs = 5000 + answerMs

const all = { concurrency: "unbounded", discard: true } as const

const idle: Node.Load = { callers: [], insist: Effect.void, look: Effect.void }

const banks = both((city) => {
  const accounts = Object.entries(openingOf(city)).map(([account, balance]) => ({ account, balance }))
  return { ...Bank, initial: Table.setMany(Bank.initial, accounts) }
})

/** Starts both clusters, each with a line to the other. */
const deploy = Effect.fnUntraced(function* (mix: Mix, protocols: Both<LogProtocol>, bug: Bug, stage: Stage) {
  const deployed = new Map<City, Deployment>()
  const start = Effect.fnUntraced(function* (city: City) {
    const other = otherThan(city)
    const line = yield* Line.make(city, other, mix.latencyMs)
    const inspector = new Inspector(city, () => deployed.get(city)?.watch.latest.number ?? 1, stage)
    const software: Software = {
      services: [banks[city]],
      machine: inspector.machine(bug.machine ?? StateMachine),
      protocol: protocols[city],
      tampering: undefined,
      log: (same) => same,
      neighbours: {
        settings: { cluster: city, clusters: `${other}=${machinesOf(mix[other]).map(clientPortOf).join()}` },
        reach: (address) => {
          const site = deployed.get(other)?.site
          return site && line.carrying(site.reach(address))
        },
      },
    }
    const trial = yield* Node.start(mix[city], software, stage, (deployment) => {
      deployed.set(city, deployment)
      return idle
    })
    return { line, inspector, trial, deployment: yield* Effect.orDie(Effect.fromNullishOr(deployed.get(city))) }
  })
  return yield* Effect.all(both(start), { concurrency: "unbounded" })
})

/**
 * Waits until no cluster keeps anything of any transaction. A home must remember an abort until the attempt's deadline. That
 * lies further ahead if the service's time has stood still unknown to the client, but never by more than the day's length.
 */
const awaitTidy = (inspectors: Both<Inspector>, { violated }: Stage): Effect.Effect<void> =>
  Effect.gen(function* () {
    const untidy = () => cities.filter((city) => inspectors[city].leftovers !== undefined)
    const wait = Effect.fnUntraced(function* (ms: number) {
      for (let waitedMs = 0; waitedMs < ms && untidy().length > 0; waitedMs += 100) yield* Effect.sleep(100)
    })
    yield* wait(tidyMs)
    const aheadMs = Math.min(
      Math.max(...cities.map((city) => inspectors[city].expiresInMs)),
      yield* Clock.currentTimeMillis,
    )
    if (aheadMs > 0) yield* wait(aheadMs + answerMs)
    for (const city of untidy()) {
      violated(`long after the last transaction, ${city} still keeps ${inspectors[city].leftovers}`, "liveness")
    }
  })

const start: (
  mix: Mix,
  protocols: Both<LogProtocol>,
  bug: Bug,
  stage: Stage,
) => Effect.Effect<Trial, never, Scope.Scope> = Effect.fnUntraced(function* (mix, protocols, bug, stage) {
  const sites = yield* deploy(mix, protocols, bug, stage)
  const trials = cities.map((city) => sites[city].trial)
  const ledger = new Ledger(yield* Clock.Clock, stage)
  const troubles = yield* FiberSet.make<never>()
  const { troubleEveryMs } = mix
  let isCalm = false
  const expose = (line: Line) =>
    troubleEveryMs === null || isCalm ? Effect.void : Effect.asVoid(FiberSet.run(troubles, line.suffer(troubleEveryMs)))
  const customers = new Customers({
    ...{ mix, ledger, stage, expose },
    clusters: both((city) => sites[city].deployment),
    dice: new Dice(yield* Random.Random),
    isCalm: () => isCalm,
    client: bug.client ?? ((same) => same),
  })
  const fork = (client: Effect.Effect<void>) =>
    Effect.forkScoped(
      Effect.catchDefect(client, (defect) => Effect.sync(() => stage.violated(`a client died: ${defect}`, "defect"))),
    )
  yield* Effect.forEach(cities, (city) => Effect.andThen(expose(sites[city].line), fork(customers.watch(city))))
  const load = yield* Effect.all(Array.from({ length: mix.clients }, (_, index) => fork(customers.customer(index))))
  const tidy = awaitTidy(both((city) => sites[city].inspector), stage)
  const calm = Effect.andThen(Effect.sync(() => isCalm = true), FiberSet.clear(troubles))
  const contest = yield* Effect.cached(customers.contest)
  return {
    cluster: together(trials.map(({ cluster }) => cluster)),
    insist: (node) =>
      Effect.all([calm, Effect.forEach(trials, ({ insist }) => insist(node), all), contest], { discard: true }),
    rest: Effect.all([Fiber.interruptAll(load), tidy, Effect.forEach(trials, ({ rest }) => rest, all)], {
      discard: true,
    }),
    settle: Effect.all([Effect.forEach(trials, ({ settle }) => settle, all), customers.close, tidy], { discard: true }),
    verdict: Effect.sync(() => ledger.verdict()),
    judged: () => ({
      ...ledger.judged,
      "that contending transactions get through once faults have ended": 1,
      "that no record and no lock is left": 1,
    }),
    told: () => ledger.told,
  }
})

/** Two banks, each in a cluster of its own, and transactions over both. `bug` can plant a bug. */
export const bank = (bug: Bug = {}): Subject => ({
  name: "bank",
  kind: "service",
  bears: ["crash", "omission", "timing"],
  situations: [...logSituations, "a call that a node passed on", ...bankSituations],
  draw: Effect.gen(function* () {
    const protocols = yield* drawProtocols
    const mix = yield* drawFor(protocols)
    return {
      mix,
      ...faultsOf(mix),
      boundMs: recoveryMs + answerMs,
      restoreMs: recoveryMs + answerMs + tidyMs,
      start: (stage) => start(mix, protocols, bug, lenient(stage)),
    }
  }),
})
