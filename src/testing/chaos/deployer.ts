/**
 * Restarts live nodes with other versions of the depot.
 *
 * @module
 */
import { Effect, Fiber, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { Rollouts } from "../deploys/Rollouts.ts"
import { on, type Target } from "./LiveNemesis.ts"

/** The average time between two deploys, and between two faults. Processes need some seconds to start and to migrate. */
export const everyMs = 8000

/** How long the others wait for a leader that was killed during a slow batch. */
export const holdMs = 33_000

/** The command of a node that runs a version. */
export const commandOf = (version: number): ReadonlyArray<string> => ["chaos-depot", `${version}`]

/** Deploys at work. */
export interface Deployer {
  /** How often each kind of deploy has begun. */
  readonly deploys: { readonly [kind: string]: number }
  /** Ends with a version that has every migration, on all nodes. */
  readonly finish: Effect.Effect<void>
}

/** Starts the deploys. */
export const start: (target: Target) => Effect.Effect<Deployer, never, Scope.Scope> = Effect.fnUntraced(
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
