import { Cause, Effect, Logger } from "effect"
import { KeyValue } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A node keeps its speculative state when it stops leading, and uses it when it leads again.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/replica/writeSets/Leader.ts",
    from: "this.dropEvaluator()\n    this.limits.hold = undefined",
    to: "this.limits.hold = undefined",
  }],
  witness: Effect.gen(function* () {
    const [store, cluster] = [yield* KeyValue.client, yield* TestCluster]
    yield* store.Put({ key: "soup", value: "leek" })
    const first = yield* cluster.leader
    yield* Effect.sleep("1 second")
    yield* cluster.partition([first])
    yield* Effect.sleep("3 seconds")
    yield* store.Put({ key: "soup", value: "pea" })
    for (let round = 0; round < 20 && (yield* cluster.leader) !== first; round++) {
      yield* cluster.heal
      yield* Effect.sleep("3 seconds")
      yield* cluster.partition([yield* cluster.leader])
    }
    const swap = store.CompareAndSwap({ key: "soup", value: "bean", expected: { value: "pea" } })
    return yield* Effect.match(swap, {
      onSuccess: () => undefined,
      onFailure: ({ _tag }) => `a swap that expects the acknowledged value fails with ${_tag}`,
    })
  }).pipe(
    Effect.provide(TestCluster.layer()),
    Effect.catchCause((cause) => Effect.succeed(`a node stops: ${Cause.prettyErrors(cause)[0]?.message}`)),
    Effect.provide(Logger.layer([])),
  ),
}
