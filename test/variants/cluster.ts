/** The nodes of a protocol in a simulated world, on links that all take the same time. */
import { Duration, Effect, type Layer, type Scope } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { Link, type Network } from "../../src/network/mod.ts"
import type { Options } from "../../src/protocols/Roles.ts"
import type { Storage } from "../../src/storage/mod.ts"
import { names } from "../../src/testing/campaign/watchedCluster.ts"
import { Cluster, Simulation } from "../../src/testing/simulation/mod.ts"

export const roundTripMs = 20

export const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]

/** Runs a test on a cluster of this many nodes. */
export const onCluster = <R, E>(
  protocol: { readonly layer: (options: Options) => Layer.Layer<R, E, Network | Storage> },
  { nodes, ...options }: { readonly nodes: number } & Partial<Options>,
  test: (cluster: Cluster.Cluster<R, E>) => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void, never>,
): Effect.Effect<unknown, unknown> => {
  const members = names(nodes)
  const cluster = Cluster.make({
    nodes: members,
    layer: (id) => protocol.layer({ id, members, ...options }),
    links: { ...Link.perfect, delay: Link.constant(roundTripMs / 2) },
  })
  return Simulation.run(Effect.flatMap(cluster, (cluster) => Effect.gen(() => test(cluster))), { seed: 1 })
}

/** The result of an effect, and how many round trips it took. */
export const counting = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<readonly [A, number], E> =>
  Effect.map(Effect.timed(effect), ([took, value]) => [value, Duration.toMillis(took) / roundTripMs])
