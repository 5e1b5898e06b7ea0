/** Providers take a job's id as an idempotency key, so no two jobs may share one. */
import { expect } from "@effect/vitest"
import { Effect, Random, Schema } from "effect"
import { Job } from "@synod/synod"
import { inbox, inCluster, room, run } from "../fixture.ts"

const ids = new Set<string>()
const Mail = Job.make("Mail", { payload: Schema.Null, run: (_, { id }) => Effect.sync(() => void ids.add(id)) })

inCluster("jobs get their own ids, although their handlers have seeded Random alike", function* () {
  for (const name of ["a", "a", "b"]) {
    yield* run(() => Random.withSeed(Mail.enqueue(null), "today"), { team: "acme", name })
  }
  yield* Effect.sleep("1 second")
  expect(ids.size).toBe(3)
}, { services: [room([Mail]), inbox()] })
