/**
 * Asks nodes to hand over the leadership, as a stopping node does. Here the node keeps running.
 *
 * @module
 */
import { Effect, type Fiber, Random, type Scope } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import type { Cluster } from "../../simulation/mod.ts"
import { oneOf } from "../chance.ts"

/** Draws the average time between two requests to a node, in milliseconds: frequent, occasional or rare. */
export const drawEveryMs: Effect.Effect<number> = oneOf(1000, 10_000, 1_000_000)

/** Asks a node to hand over again and again, over all its lives. A node that does not lead ignores the request. */
const operate = (
  { on }: Cluster.Cluster<ReplicatedLog, unknown>,
  node: NodeId,
  everyMs: number,
): Effect.Effect<never> => {
  const wait = Effect.flatMap(Random.nextBetween(0, 2 * everyMs), Effect.sleep)
  const handOver = on(node)(Effect.flatMap(ReplicatedLog, ({ resign }) => resign))
  return Effect.forever(Effect.andThen(wait, Effect.ignore(handOver)))
}

/** Starts an operator for each node. Each runs until its fiber is interrupted or the scope closes. */
export const start = (
  cluster: Cluster.Cluster<ReplicatedLog, unknown>,
  everyMs: number,
): Effect.Effect<ReadonlyArray<Fiber.Fiber<never>>, never, Scope.Scope> =>
  Effect.forEach(cluster.nodes, (node) => Effect.forkScoped(operate(cluster, node, everyMs)))
