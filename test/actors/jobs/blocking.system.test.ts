/** Attempts that block their process for a while. */
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { busyFor } from "@synod/synod/testing"
import { inCluster, textsOf } from "../fixture.ts"
import { probe, reporting } from "./fixture.ts"

const { enqueue, events, job } = probe(() => Effect.sync(() => busyFor(3000)))
inCluster("many short blocks in a row cost no attempt its lease", function* () {
  yield* enqueue([..."abcdefghijklmnop"])
  yield* Effect.sleep("90 seconds")
  expect([(yield* textsOf("ann")).length, events.filter((event) => !event.endsWith(" 1"))]).toEqual([16, []])
}, { services: reporting(job) })
