import { Effect, Stream } from "effect"
import { Live } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"
import { Amounts } from "../support/amounts.ts"

export const slip: Slip = {
  mistake: "The interval that stands for many reads ends at the last of them, not at the highest.",
  hint: { service: "live-queries", program: "test/replicated/live/days.ts" },
  edits: [{
    file: "src/replicated/machine/run/ReadSet.ts",
    from: "a.to > b.to ? a.to : b.to",
    to: "b.to",
  }],
  witness: Effect.gen(function* () {
    const [amounts, seen] = [yield* Amounts.client, new Array<number>()]
    const sums = Amounts.live.Sum({ ids: Array.from({ length: 300 }, (_, at) => 300 - at) })
    yield* amounts.Set({ id: 7, amount: 1 })
    yield* Effect.forkChild(Stream.runForEach(sums, (sum) => Effect.sync(() => seen.push(sum))))
    yield* Effect.delay(amounts.Set({ id: 7, amount: 2 }), "100 millis")
    yield* Live.caughtUp
    return seen.at(-1) === 2 ? undefined : "a live query has caught up, but misses an acknowledged write"
  }).pipe(Effect.provide(TestCluster.layer({ services: [Amounts] }))),
}
