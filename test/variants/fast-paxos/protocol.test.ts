import { describe, expect, it } from "@effect/vitest"
import { Effect, type Schema } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { Consensus } from "../../../src/protocols/mod.ts"
import { defaultTimeouts } from "../../../src/protocols/Timeouts.ts"
import type { Cluster } from "../../../src/testing/simulation/mod.ts"
import { fastPaxos } from "../../../src/variants/mod.ts"
import { a, b, c, counting, onCluster, roundTripMs } from "../cluster.ts"

const propose = ({ on }: Cluster.Cluster<Consensus, unknown>, node: NodeId, instance: string, value: Schema.Json) =>
  counting(on(node)(Effect.flatMap(Consensus, ({ propose }) => propose(instance, value))))

const timeoutMs = 10 * roundTripMs
const hasty = { patience: { ...defaultTimeouts, timeout: timeoutMs } }
const atOnce = { concurrency: "unbounded" } as const

describe("Fast Paxos", () => {
  it.effect.each([3, 5])(
    "decides in one round trip from each of %i nodes",
    (nodes) =>
      onCluster(fastPaxos, { nodes }, function* (cluster) {
        for (const node of cluster.nodes) expect(yield* propose(cluster, node, node, "soup")).toEqual(["soup", 1])
      }),
  )

  it.effect("sees no collision in equal values", () =>
    onCluster(fastPaxos, { nodes: 3 }, function* (cluster) {
      const both = [propose(cluster, b, "lunch", { x: 1, y: 2 }), propose(cluster, c, "lunch", { y: 2, x: 1 })]
      expect(yield* Effect.all(both, atOnce)).toEqual([[{ x: 1, y: 2 }, 1], [{ x: 1, y: 2 }, 1]])
    }))

  it.effect.each([3, 5])(
    "recovers from a collision of %i nodes without a timeout or a phase 1",
    (nodes) =>
      onCluster(fastPaxos, { nodes }, function* (cluster) {
        const all = yield* Effect.forEach(cluster.nodes, (node) => propose(cluster, node, "lunch", node), atOnce)
        expect(new Set(all.map(([value]) => value)).size).toBe(1)
        expect(Math.max(...all.map(([, roundTrips]) => roundTrips))).toBe(1.5)
      }),
  )

  it.effect("stays fast with one of five nodes down", () =>
    onCluster(fastPaxos, { nodes: 5 }, function* (cluster) {
      yield* cluster.crash(a)
      expect(yield* propose(cluster, b, "lunch", "soup")).toEqual(["soup", 1])
    }))

  it.effect.each([a, b, c])(
    "needs a timeout and a classic round with %s of three nodes down",
    (down) =>
      onCluster(fastPaxos, { nodes: 3, ...hasty }, function* (cluster) {
        yield* cluster.crash(down)
        for (const node of yield* cluster.up) {
          expect(yield* propose(cluster, node, node, "soup")).toEqual(["soup", timeoutMs / roundTripMs + 2])
        }
      }),
  )

  it.effect("recovers from a collision although the node that owns the next round is down", () =>
    onCluster(fastPaxos, { nodes: 3, ...hasty }, function* (cluster) {
      yield* cluster.crash(a)
      const all = yield* Effect.forEach([b, c], (node) => propose(cluster, node, "lunch", node), atOnce)
      expect(new Set(all.map(([value]) => value)).size).toBe(1)
    }))

  it.effect("tells a restarted proposer the chosen value in one round trip", () =>
    onCluster(fastPaxos, { nodes: 3 }, function* (cluster) {
      yield* propose(cluster, a, "lunch", "soup")
      yield* cluster.restart(b)
      expect(yield* propose(cluster, b, "lunch", "pizza")).toEqual(["soup", 1])
    }))
})
