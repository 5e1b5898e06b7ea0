/**
 * Restarts live nodes with other versions of the depot, while clients use it.
 *
 * @module
 */
import { Effect, Fiber, Schedule, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { DepotClients } from "../builtin/deploys/DepotClients.ts"
import { Rollouts } from "../builtin/deploys/Rollouts.ts"
import { on, type Target } from "./LiveNemesis.ts"
import { holdsUnless, onlyCluster, outcomeOf, type Start, startWorkers, timeout } from "./Load.ts"

/** Three slices, and two parts of a write set. */
const stock = { count: 1100, padding: 500 }

const holds = [
  "acknowledged calls took effect once and kept their results, and failed calls had no effect",
  "reads, index look-ups and watches agree with those calls",
]

/** Starts the clients and their watches. */
export const start: Start = Effect.fnUntraced(function* (options) {
  const { connect, limits, violated } = options
  const { all: urls, alone } = options.urlsOf(onlyCluster)
  const clients = new DepotClients(stock, { violated, reached: () => {} })
  const connected = Effect.provide(connect(urls, timeout), { local: true })
  const following = yield* Effect.forkScoped(connected(clients.follow))
  const act = Effect.map(Effect.exit(clients.act), (exit) => outcomeOf(exit, violated))
  const look = Effect.timeout(Effect.retry(clients.look, Schedule.spaced("200 millis")), limits.maxMs)
  return {
    ...yield* startWorkers(options, urls, alone, () => act),
    seen: () => clients.seen,
    judge: Effect.gen(function* () {
      yield* Fiber.interrupt(following)
      outcomeOf(yield* Effect.exit(connected(look)), violated)
      return holdsUnless(clients.verdict(), ...holds)
    }),
  }
})

/** The average time between two deploys, and between two faults. Processes need some seconds to start and to migrate. */
export const everyMs = 8000

/** How long the others wait for a leader that was killed during a slow batch. */
export const holdMs = 33_000

/** The command of a node that runs a version. */
export const commandOf = (version: number): ReadonlyArray<string> => ["chaos-service", `chaos/depot/${version}`]

export interface Deployer {
  /** How often each kind of deploy has begun. */
  readonly deploys: { readonly [kind: string]: number }
  /** Ends with a version that has every migration, on all nodes. */
  readonly finish: Effect.Effect<void>
}

export const startDeployer: (target: Target) => Effect.Effect<Deployer, never, Scope.Scope> = Effect.fnUntraced(
  function* (target) {
    const [rollouts, nodes] = [new Rollouts(), [...target.nodes.keys()]]
    const deploys: Record<string, number> = {}
    const reached = (kind: string) => void (deploys[kind] = (deploys[kind] ?? 0) + 1)
    const install = (node: NodeId, version: number) => {
      target.reporter.happened(`${node} gets version ${version}`)
      return on(target, node).restartWith(commandOf(version))
    }
    const fiber = yield* Effect.forkScoped(rollouts.run({ nodes, everyMs, install, reached }))
    const last = Effect.forEach(nodes, (node) => install(node, rollouts.final), { discard: true })
    return { deploys, finish: Effect.andThen(Fiber.interrupt(fiber), last) }
  },
)
