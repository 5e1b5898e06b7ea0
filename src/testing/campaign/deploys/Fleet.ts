/**
 * Which version of the depot each machine of a day runs, and how far the data has been migrated.
 *
 * @module
 */
import { Effect } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { generationOf, perGeneration } from "../../deploys/orders.ts"
import type { Deployment } from "../node/Deployment.ts"

/** The versions of a day. */
export class Fleet {
  /** The most migrations that any node has installed. */
  generation = 0
  /** The versions that machines have got, in order. Each begins with version 0. */
  readonly #given: Array<readonly [node: NodeId, version: number]> = []

  versionOf(node: NodeId): number {
    return this.#given.findLast(([own]) => own === node)?.[1] ?? 0
  }

  /** Whether a machine has ever had a version with so many migrations. */
  hasHad(node: NodeId, generation: number): boolean {
    return this.#given.some(([own, version]) => own === node && generationOf(version) >= generation)
  }

  /** Takes effect when the machine next starts. */
  give(node: NodeId, version: number): void {
    this.#given.push([node, version])
  }

  /** Also restarts the machine, unless it is down. */
  install({ restartIfUp }: Deployment, node: NodeId, version: number): Effect.Effect<void> {
    return Effect.andThen(Effect.sync(() => this.give(node, version)), restartIfUp(node))
  }

  /** Keeps these machines at a version that fits the data. A newer one would wait for members that may stay away. */
  keepFit(deployment: Deployment, nodes: ReadonlyArray<NodeId>): Effect.Effect<never> {
    const mend = (node: NodeId) =>
      generationOf(this.versionOf(node)) === this.generation
        ? Effect.void
        : this.install(deployment, node, this.generation * perGeneration + this.versionOf(node) % perGeneration)
    return Effect.forever(Effect.andThen(Effect.forEach(nodes, mend), Effect.sleep("1 second")))
  }
}
