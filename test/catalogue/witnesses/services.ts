/** Witnesses on a service. A script makes the operations of the day's workload, over connections that it controls. */
import { Effect, Fiber } from "effect"
import { multiPaxos } from "../../../src/protocols/multipaxos/layer.ts"
import type * as ReplicatedService from "../../../src/replicated/ReplicatedService.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { clientsOf, steadyShape } from "../../../src/testing/builtin/workloads/keyValue.ts"
import type { MakeWorkload, ServiceOptions, Workload } from "../../../src/testing/campaign/mod.ts"
import type { DeploymentConfig } from "../../../src/testing/campaign/node/config.ts"
import type { Deployment } from "../../../src/testing/campaign/node/Deployment.ts"
import { setupOfSuite } from "../../../src/testing/campaign/services/subject.ts"
import { suiteOf } from "../../../src/testing/campaign/services/Suite.ts"
import { Counter } from "../../replicated/services.ts"
import { allBut, connect, leaderOf, quiet } from "./deployed.ts"
import { a, attempt, expecting, isSnapshotAt, partition, scripted, type Steps, until, type Witness } from "./Witness.ts"

export type LogBug = NonNullable<ServiceOptions["log"]>

export interface Script {
  readonly settings: DeploymentConfig
  readonly steps: (deployment: Deployment, workload: Workload) => Steps
}

/** A script on a service, which its workload and the audit judge. */
export const onService =
  (service: ReplicatedService.Any, make: MakeWorkload, script: Script, log: LogBug = (same) => same): Witness => () => {
    let workload: Workload
    const suite = suiteOf(service, (stage) => workload = make(stage), { services: [], invariants: [], application: {} })
    const setup = setupOfSuite({ protocol: multiPaxos, tampering: undefined, log }, suite, script.settings)
    return scripted(setup, ({ deployment }) => script.steps(deployment, workload))
  }

/** A script on the key-value store. There, `look` reads all keys, and then writes one. */
export const onKeyValue = (script: Script, log?: LogBug): Witness =>
  onService(KeyValue, (stage) => clientsOf(steadyShape(""), stage), script, log)

/** A client's session keeps an answer while a node makes a snapshot. Then the node restarts from that. */
export const restartFromSnapshot: Script = {
  settings: { ...quiet(3), compactAfterLength: 1000, heapLength: 50_000 },
  steps: Effect.fnUntraced(function* (deployment, { look }) {
    const [idle, busy] = [yield* connect(deployment), yield* connect(deployment)]
    yield* idle.run(look("idle"))
    // The first snapshot may have begun before that answer.
    const compaction = Effect.flatten(expecting(isSnapshotAt(a)))
    yield* Effect.raceFirst(Effect.replicateEffect(compaction, 2), Effect.forever(busy.run(look("busy"))))
    yield* deployment.site.restart(a)
    yield* busy.run(look("busy"))
  }),
}

/** Adds one twice. The second answer is held back, and the script goes on once that call has taken effect. */
const addWithoutAnswer = Effect.fnUntraced(function* (deployment: Deployment, { act }: Workload) {
  const [{ run, wire }, reader] = [yield* connect(deployment), yield* connect(deployment)]
  const count = reader.run(Effect.flatMap(Counter.client, ({ Get }) => Get()))
  yield* run(act("caller"))
  const before = yield* count
  wire.hold("responses")
  const call = yield* Effect.forkScoped(run(act("caller")))
  yield* until(Effect.map(count, (now) => now > before))
  return { wire, answer: Fiber.join(call) }
})

/** A call takes effect, and its leader crashes before the answer arrives. The client repeats the call at the next one. */
export const repeatAtNextLeader: Script = {
  settings: quiet(3),
  steps: Effect.fnUntraced(function* (deployment, workload) {
    const { answer, wire } = yield* addWithoutAnswer(deployment, workload)
    yield* deployment.site.crash(yield* leaderOf(deployment))
    wire.cut()
    yield* answer
  }),
}

/** A call takes effect, and its answer comes a moment late. */
export const lateAnswer: Script = {
  settings: quiet(1),
  steps: Effect.fnUntraced(function* (deployment, workload) {
    const { answer, wire } = yield* addWithoutAnswer(deployment, workload)
    yield* Effect.sleep("150 millis")
    wire.release()
    yield* answer
  }),
}

/** A follower is cut off, and misses a write. Then a client reads there. */
export const readAtLaggingNode: Script = {
  settings: quiet(3),
  steps: Effect.fnUntraced(function* (deployment, { look }) {
    const leader = yield* leaderOf(deployment)
    const lagging = yield* Effect.fromNullishOr(allBut(deployment, leader)[0])
    const [writer, reader] = [yield* connect(deployment, [leader]), yield* connect(deployment, [lagging])]
    const heal = partition(deployment.site, allBut(deployment, lagging))
    yield* writer.run(look("writer"))
    yield* attempt(reader.run(look("reader")), "1 second")
    heal()
  }),
}
