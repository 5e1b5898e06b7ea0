/**
 * Simulated days of actors. "actors" has deploys, jobs and transactions. "actor-messages" has none of those, so it runs on
 * every protocol, and its log is replayed.
 */
import { Deferred, Effect } from "effect"
import { main } from "@synod/synod/cli"
import { ofService, type Stage, type Subject, TestCluster } from "@synod/synod/testing"
import { maxRetryMs } from "../../src/actors/limits.ts"
import { messageOf } from "../../src/internal/messageOf.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import type { LogProtocol } from "../../src/protocols/log/LogProtocol.ts"
import { StateMachine } from "../../src/replicated/machine/StateMachine.ts"
import { runSingletons } from "../../src/serve/Application.ts"
import { Rollouts, rolloutSituations } from "../../src/testing/builtin/deploys/Rollouts.ts"
import { oneOf } from "../../src/testing/campaign/chance.ts"
import { ignoringUndeclared, logFaultSituations, serviceClaims } from "../../src/testing/campaign/claims.ts"
import { type DeploymentConfig, drawDeploymentConfig, machinesOf } from "../../src/testing/campaign/node/config.ts"
import type { Deployment, Software } from "../../src/testing/campaign/node/Deployment.ts"
import * as Node from "../../src/testing/campaign/node/trial.ts"
import { defectInWords } from "../../src/testing/campaign/services/audit/Journal.ts"
import { loadOn, setupOf, UnderlyingProtocol } from "../../src/testing/campaign/services/subject.ts"
import { ProgramUnderTest } from "../../src/testing/campaign/services/Suite.ts"
import { isPlanted } from "../../src/testing/simulation/FaultyRows.ts"
import { expectedDefects, makeWorkload } from "./days/clients.ts"
import { type Place, servicesOf, type Step, withoutWork, Work } from "./days/program.ts"

/** Reports the defects of handlers. */
const reporting = ({ violated }: Stage): typeof StateMachine =>
  class extends StateMachine {
    constructor(...[services, , ...rest]: ConstructorParameters<typeof StateMachine>) {
      super(services, (where, defect) => {
        if (isPlanted(defect) || expectedDefects.test(messageOf(defect))) return
        violated(defectInWords(where, defect), "defect")
      }, ...rest)
    }
  }

/** Runs the worker of the job on a machine, whenever its node serves. */
const workAt = ({ site }: Deployment, node: NodeId) => {
  const life = Effect.scoped(Effect.andThen(runSingletons({ work: Work.worker.run }, node), Effect.never))
  return Effect.forever(Effect.andThen(Effect.ignore(site.on(node)(life)), Effect.sleep(100)))
}

const start = Effect.fnUntraced(function* (config: DeploymentConfig, protocol: LogProtocol, stage: Stage) {
  const [workload, rollouts, versions] = [makeWorkload("all"), new Rollouts(), new Map<NodeId, number>()]
  const [nodes, calm] = [machinesOf(config), yield* Deferred.make<void>()]
  const all = (version = 0) => [...servicesOf(version), ...Work.worker.uses]
  const software: Software = {
    protocol,
    services: all(),
    servicesAt: (node) => all(versions.get(node)),
    machine: reporting(stage),
    tampering: undefined,
    log: (same) => same,
  }
  const load = (at: Deployment) => loadOn(at, { ...workload, recording: (same) => same }, config, stage)
  const { deployment, ...trial } = yield* Node.start(config, software, stage, load)
  for (const node of nodes) yield* Effect.forkScoped(workAt(deployment, node))
  const install = (node: NodeId, version: number) =>
    Effect.andThen(Effect.sync(() => versions.set(node, version)), deployment.restartIfUp(node))
  const target = { nodes, install, everyMs: yield* oneOf(3000, 8000), reached: stage.situations.reached }
  yield* Effect.forkScoped(Effect.raceFirst(rollouts.run(target), Deferred.await(calm)))
  return {
    ...trial,
    faultsEnded: () => void Deferred.doneUnsafe(calm, Effect.void),
    // The restart of all nodes is the last deploy.
    rest: Effect.map(trial.rest, () => versions.clear()),
    verdict: Effect.sync(workload.verdict),
    judged: workload.judged,
  }
})

export const withDeploys: Subject = {
  name: "actors",
  takesProtocol: true,
  needsWriteSets: true,
  needsTransactions: true,
  ...serviceClaims([...rolloutSituations, ...logFaultSituations]),
  draw: Effect.gen(function* () {
    const protocol = yield* UnderlyingProtocol
    const usual = yield* drawDeploymentConfig(protocol)
    const config = {
      ...usual,
      accident: null,
      clients: 3,
      thinkMs: Math.min(usual.thinkMs, 100),
      rhythm: { ...usual.rhythm, quietMs: Math.min(usual.rhythm.quietMs, 1000) },
      mishaps: yield* oneOf(0, 0.1),
    }
    // No bound on traffic allows for timers and workers.
    const setup = setupOf(config, (stage) => start(config, protocol, { ...ignoringUndeclared(stage), exceeded() {} }))
    return { ...setup, restoreMs: setup.restoreMs + 3 * maxRetryMs }
  }),
}

const plain = ofService(withoutWork[0], { workload: () => makeWorkload("plain") })

export const withoutJobs: Subject = {
  ...plain,
  name: "actor-messages",
  draw: Effect.provideService(plain.draw, ProgramUnderTest, { services: withoutWork, invariants: [], application: {} }),
}

const services = servicesOf(0)

/** Gives orders before, during and after a bad deploy. Without any fault, it shows the harm of a slip. */
export const witness = Effect.gen(function* () {
  const [{ give, look, verdict }, { deploy }] = [makeWorkload("all"), yield* TestCluster]
  const [left, right] = [{ side: "Left", key: 0 }, { side: "Right", key: 0 }] as const
  const order = (id: string, ...steps: ReadonlyArray<Step>) => ({ id, steps, fails: false })
  const tell = (to: Place, id: string, ...steps: ReadonlyArray<Step>) => give([{ to, order: order(id, ...steps) }])
  const send = (id: string) => tell(left, `send ${id}`, { _tag: "Send", to: right, afterMs: null, order: order(id) })
  yield* tell(left, "delete", { _tag: "Fill", count: 140 }, { _tag: "Delete" })
  yield* tell(right, "set", { _tag: "Timer", name: "a", afterMs: 10_000, repeats: false, order: order("timer") })
  yield* deploy(servicesOf(2))
  yield* Effect.andThen(send("first"), Effect.sleep("20 seconds"))
  yield* Effect.andThen(deploy(services), send("second"))
  yield* Effect.timeout(Effect.eventually(look()), 3 * maxRetryMs)
  return verdict()[0]
}).pipe(Effect.provide(TestCluster.layer({ services })))

if (import.meta.main) main({ services, subjects: [withDeploys, withoutJobs] })
