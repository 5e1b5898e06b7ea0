import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect } from "effect"
import { JobFailed } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { List, ListServer, Mail, User, UserServer } from "./todo.ts"

const cluster = TestCluster.layer({ services: [ListServer, UserServer], workers: "none" })

test("a user learns that a reminder has bounced", () =>
  Effect.gen(function* () {
    const list = yield* List.client
    const user = yield* User.client
    yield* list({ user: "ann", name: "home" }).Add({ text: "Water the plants" })
    yield* TestCluster.skip("1 day")
    for (const job of yield* TestCluster.jobs(Mail)) yield* job.fail(new JobFailed({ message: "bounced" }))
    assert.equal(yield* user("ann").LastError(), "bounced")
  }).pipe(Effect.provide(cluster), Effect.runPromise))
