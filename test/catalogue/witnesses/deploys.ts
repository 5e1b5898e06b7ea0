/** Witnesses on the depot, on the way from a call to its write set. Its clients' `probe` makes a write, and reads. */
import { Effect, Fiber, Stream } from "effect"
import { multiPaxos } from "../../../src/protocols/multipaxos/layer.ts"
import { ReplicatedLog } from "../../../src/protocols/ReplicatedLog.ts"
import { type Bug, type DeployParts, setupOfDeploys } from "../../../src/testing/builtin/deploys/subject.ts"
import { allBut, connect, leaderOf, quiet } from "./deployed.ts"
import { a, neverMs, partition, scripted, type Steps, until, type Witness } from "./Witness.ts"

export interface DeployScript {
  readonly nodes: number
  readonly steps: (parts: DeployParts) => Steps
}

/** A script on the depot. Nothing is deployed before the restart that ends the day. */
export const onDeploys = ({ nodes, steps }: DeployScript, bug: Bug = {}): Witness => () => {
  const stock = { count: 12, padding: 0 }
  const config = { ...quiet(nodes), stock, deployEveryMs: neverMs, maxLength: null }
  return scripted(setupOfDeploys(config, multiPaxos, bug), steps)
}

/** The log decides the entries of a write a second time. */
export const repeatedEntry: DeployScript = {
  nodes: 1,
  steps: Effect.fnUntraced(function* ({ clients, deployment }) {
    const { run } = yield* connect(deployment)
    yield* run(clients.probe)
    yield* deployment.site.on(a)(ReplicatedLog.use(Effect.fnUntraced(function* (log) {
      const first = yield* log.readIndex
      yield* run(clients.probe)
      const slots = yield* Stream.runCollect(Stream.take(log.decidedSlots(first), (yield* log.readIndex) - first))
      yield* Effect.forEach(slots.flatMap(({ commands }) => commands), log.propose)
    })))
  }),
}

/** A leader evaluates a write while it is cut off, so its batch is lost. Once it leads again, the client repeats the call. */
export const lostBatch: DeployScript = {
  nodes: 3,
  steps: Effect.fnUntraced(function* ({ clients, deployment }) {
    const first = yield* leaderOf(deployment)
    const [others, { run, wire }] = [allBut(deployment, first), yield* connect(deployment, [first])]
    yield* run(clients.probe)
    const heal = partition(deployment.site, others)
    wire.hold("responses")
    const writing = yield* Effect.forkScoped(run(clients.probe))
    yield* (yield* connect(deployment, others)).run(clients.probe)
    // Only the first leader can take over from the second.
    const rejoin = partition(deployment.site, [first, yield* leaderOf(deployment, others)])
    heal()
    yield* until(Effect.gen(function* () {
      const leader = yield* leaderOf(deployment)
      if (leader !== first) yield* deployment.site.on(leader)(ReplicatedLog.use(({ resign }) => resign))
      return leader === first
    }))
    rejoin()
    wire.cut()
    yield* Fiber.join(writing)
  }),
}
