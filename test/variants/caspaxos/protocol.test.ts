import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { Register, type RegisterService, UnknownOutcome } from "../../../src/protocols/mod.ts"
import type { Cluster } from "../../../src/testing/simulation/mod.ts"
import { maxAttempts } from "../../../src/variants/caspaxos.ts"
import { casPaxos } from "../../../src/variants/mod.ts"
import { a, b, c, counting, onCluster, roundTripMs } from "../cluster.ts"

const at = ({ on }: Cluster.Cluster<Register, unknown>, node: NodeId): Effect.Effect<RegisterService, unknown> =>
  on(node)(Effect.service(Register))

const atOnce = { concurrency: "unbounded" } as const

describe("CASPaxos", () => {
  it.effect("takes two round trips for a write, a read and a failed swap, from any node", () =>
    onCluster(casPaxos, { nodes: 3 }, function* (cluster) {
      const [first, second, third] = yield* Effect.all([at(cluster, c), at(cluster, b), at(cluster, a)])
      expect(yield* counting(first.write("x", 1))).toEqual([undefined, 2])
      expect(yield* counting(second.read("x"))).toEqual([1, 2])
      expect(yield* counting(third.compareAndSwap("x", 0, 2))).toEqual([false, 2])
    }))

  it.effect("applies all calls that wait at a node one after another, in one more ballot", () =>
    onCluster(casPaxos, { nodes: 3 }, function* (cluster) {
      const { compareAndSwap } = yield* at(cluster, a)
      const swaps = Effect.forEach([1, 2, 3, 4], (value) => compareAndSwap("x", null, value), atOnce)
      const [swapped, roundTrips] = yield* counting(swaps)
      expect([swapped.toSorted(), roundTrips]).toEqual([[false, false, false, true], 4])
    }))

  it.effect("completes every call of nodes that compete without a pause, and counts each swap once", () =>
    onCluster(casPaxos, { nodes: 3 }, function* (cluster) {
      const add = Effect.fnUntraced(function* (node: NodeId) {
        const { compareAndSwap, read } = yield* at(cluster, node)
        for (let added = 0; added < 10;) {
          const found = yield* read("count")
          if (yield* compareAndSwap("count", found, Number(found) + 1)) added++
        }
      })
      yield* Effect.forEach(cluster.nodes, add, atOnce)
      expect(yield* (yield* at(cluster, a)).read("count")).toBe(30)
    }))

  it.effect("gives up a call for which no quorum answers, and never applies it later", () =>
    onCluster(casPaxos, { nodes: 3, timeout: "1 hour" }, function* (cluster) {
      const { read, write } = yield* at(cluster, a)
      yield* Effect.forEach([b, c], cluster.crash)
      expect(yield* counting(Effect.flip(write("x", 1))))
        .toEqual([new UnknownOutcome({ key: "x" }), maxAttempts * 1000 / roundTripMs])
      yield* cluster.restart(b)
      expect(yield* read("x")).toBe(null)
    }))
})
