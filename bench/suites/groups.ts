/**
 * What process groups cost, when they are busy and when they are idle.
 *
 * @module
 */
import { Effect } from "effect"
import { startCluster } from "../groups/Cluster.ts"
import { idleSection } from "../groups/idleSection.ts"
import { multicastSection } from "../groups/multicastSection.ts"
import { platform } from "../harness/platform.ts"
import type { Suite } from "../harness/Suite.ts"

/** Process groups on a cluster of three processes. */
export const groups: Suite = {
  name: "groups",
  title: "Process groups",
  description: "Latency and deliveries per second of multicast, and the cost of idle groups",
  run: Effect.gen(function* () {
    const cluster = yield* startCluster
    return { sections: [yield* multicastSection(cluster), yield* idleSection(cluster)] }
  }).pipe(Effect.scoped, Effect.provide(platform)),
}
