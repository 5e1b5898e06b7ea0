import { Effect } from "effect"
import { Election } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "Expiry cuts off the front of a line, as if claims expired in the order of their arrival.",
  hint: { service: "election" },
  edits: [{
    file: "src/services/claims/Claims.ts",
    from: ".filter(isOver)",
    to: ".filter((_, at, line) => at <= line.findLastIndex(isOver))",
  }],
  witness: Effect.gen(function* () {
    const { Campaign, Observe } = yield* Election.client
    yield* Campaign({ election: "chair", candidate: "Ada", timeToLiveMs: 10_000 })
    yield* Campaign({ election: "chair", candidate: "Edsger", timeToLiveMs: 1000 })
    yield* Campaign({ election: "chair", candidate: "Grace", timeToLiveMs: 10_000 })
    yield* Effect.sleep("2 seconds")
    const { master } = yield* Observe({ election: "chair" })
    return master?.candidate === "Ada" ? undefined : `${master?.candidate} is the master while Ada's lease lasts`
  }).pipe(Effect.provide(TestCluster.layer())),
}
