/** Attempts that block their process for a while. */
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { busyFor } from "@synod/synod/testing"
import { inCluster, textsOf } from "../fixture.ts"
import { probe, reporting } from "./fixture.ts"

for (const [when, wait] of [["at their start", Effect.void], ["after a wait", Effect.sleep(1000)]] as const) {
  const { enqueue, events, job } = probe(() => Effect.map(wait, () => busyFor(3000)))
  inCluster(`many attempts that block briefly ${when} lose no lease`, function* () {
    yield* enqueue([..."abcdefghijklmnop"])
    yield* Effect.sleep("90 seconds")
    expect([(yield* textsOf("ann")).length, events.filter((event) => !event.endsWith(" 1"))]).toEqual([16, []])
  }, { services: reporting(job) })
}
