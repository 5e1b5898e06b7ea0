/** A client that gives up sooner than a node does. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ReplicatedClient } from "../../../src/connect/ReplicatedClient.ts"
import { simulate } from "../../support/simulate.ts"
import { Counter } from "./counter.ts"
import * as RealCluster from "./realCluster.ts"

it.effect.each(["Get", "Reset"] as const)(
  "it leaves a node that is cut off, whichever that is: %s",
  (procedure) =>
    simulate(Effect.gen(function* () {
      const cluster = yield* RealCluster.make
      const served = Effect.gen(function* () {
        const ask = Effect.isSuccess(Effect.asVoid((yield* Counter.client)[procedure]()))
        return yield* Effect.forEach(
          cluster.names,
          Effect.fnUntraced(function* (node) {
            yield* cluster.isolate(node)
            // The pause outlasts the node's own wait, so each refusal comes while no request is open.
            return (yield* Effect.replicateEffect(Effect.delay(ask, "20 seconds"), 3)).at(-1)
          }),
        )
      })
      yield* Effect.sleep("1 second")
      const client = ReplicatedClient.layer(cluster.transports, { timeout: 80, isFirstNearest: true })
      expect(yield* Effect.provide(served, client)).toEqual([true, true, true])
    })),
)
