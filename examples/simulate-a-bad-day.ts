/**
 * Paxos in a simulated world: the network loses, repeats and reorders messages, and a node is down. The same seed gives the
 * same day again.
 * Run it with `deno run examples/simulate-a-bad-day.ts`.
 *
 * @module
 */
import { Console, Effect, Option, Schema } from "effect"
import { Consensus, Paxos } from "@synod/synod/protocols"
import { NodeId } from "@synod/synod/role"
import { Link } from "@synod/synod/serve"
import { Cluster, Simulation } from "@synod/synod/testing"

const [ada, barbara, grace] = [NodeId.NodeId.make("ada"), NodeId.NodeId.make("barbara"), NodeId.NodeId.make("grace")]
const members = [ada, barbara, grace]

const badDay = Effect.gen(function* () {
  const cluster = yield* Cluster.make({
    nodes: members,
    layer: (id) => Paxos.layer({ id, members, timeout: "1 minute" }),
    links: { delay: Link.uniform(5, 50), loss: 0.3, duplication: 0.1, reordering: 0.5 },
  })
  yield* cluster.crash(grace)
  const propose = (dish: string) =>
    Effect.flatMap(Consensus.over(Schema.String), ({ propose }) => propose("lunch", dish))
  const chosen = yield* Effect.all([cluster.on(ada)(propose("soup")), cluster.on(barbara)(propose("pasta"))], {
    concurrency: "unbounded",
  })
  yield* cluster.restart(grace)
  return [...chosen, yield* cluster.on(grace)(propose("salad"))]
})

/** The chosen values, the virtual time that it took, and a digest of everything that happened. */
export const simulate = (seed: number) => Simulation.run(badDay, { seed })

if (import.meta.main) {
  await Effect.runPromise(
    Effect.forEach([1, 2, 3, 1], (seed) =>
      Effect.flatMap(simulate(seed), ({ digest, elapsedMs, value }) =>
        Console.log(
          `seed ${seed}: ${Option.getOrThrow(value).join(", ")} after ${Math.round(elapsedMs)} ms, digest ${digest}`,
        ))),
  )
}
