/**
 * Deploys versions of the depot at random: forwards and back, node by node or all at once, and sometimes only halfway.
 *
 * @module
 */
import { Effect, Random } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { generationOf, perGeneration } from "./orders.ts"

/** The kinds of deploys. */
export const rolloutSituations = [
  "a deploy to all nodes at once",
  "a deploy node by node",
  "a deploy that stopped halfway",
  "a return to an older version",
] as const

/** Where to deploy. */
export interface Target {
  readonly nodes: ReadonlyArray<NodeId>
  /** The average time between two deploys. */
  readonly everyMs: number
  /** Restarts a node with a version. A node that is down gets it when it comes back. */
  readonly install: (node: NodeId, version: number) => Effect.Effect<void>
  readonly reached: (situation: typeof rolloutSituations[number]) => void
}

/** Each migration doubles the stored amounts, which must stay exact. */
const lastGeneration = 24

const pause = (ms: number): Effect.Effect<void> => Effect.flatMap(Random.nextBetween(ms / 4, 7 * ms / 4), Effect.sleep)

/** The deploys of one run. All nodes begin with version 0. */
export class Rollouts {
  #last = 0
  #newest = 0

  /** A version that has every migration so far, every field and every index. */
  get final(): number {
    return generationOf(this.#newest) * perGeneration + 1
  }

  /** Deploys until it is interrupted. */
  run(target: Target): Effect.Effect<never> {
    // A version that is too old serves nobody, so its successor comes soon.
    const wait = Effect.suspend(() =>
      pause(target.everyMs / (generationOf(this.#last) < generationOf(this.#newest) ? 3 : 1))
    )
    return Effect.andThen(pause(target.everyMs / 3), Effect.forever(Effect.andThen(this.#deploy(target), wait)))
  }

  readonly #deploy = Effect.fnUntraced({ self: this }, function* ({ everyMs, install, nodes, reached }: Target) {
    const drawn = generationOf(this.#newest) + (yield* Random.choice([-1, 0, 0, 0, 0, 1, 1, 2] as const))
    const generation = Math.min(Math.max(drawn, 0), lastGeneration)
    const version = generation * perGeneration + (yield* Random.nextIntBetween(0, perGeneration - 1))
    const [atOnce, byNode, halfway, back] = rolloutSituations
    const manner = yield* Random.choice([atOnce, byNode, byNode, halfway] as const)
    reached(manner)
    if (version < this.#last) reached(back)
    this.#last = version
    this.#newest = Math.max(this.#newest, version)
    const chosen = (yield* Random.shuffle(nodes)).slice(manner === halfway ? Math.floor(nodes.length / 2) : 0)
    yield* Effect.forEach(chosen, (node) => Effect.andThen(install(node, version), pause(everyMs / 4)), {
      concurrency: manner === atOnce ? "unbounded" : 1,
    })
  })
}
