/** Each test gets three nodes of its own, in this process and in virtual time. They need no provider. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect } from "effect"
import { Oidc } from "@synod/synod/oidc"
import { TestCluster } from "@synod/synod/testing"
import { Tasks } from "./contracts.ts"
import { TasksServer } from "./handlers.ts"
import { signIn } from "./signIn.ts"

const cluster = TestCluster.layer({ services: [TasksServer.provide(signIn)] })

const asAnn = Oidc.as("ann")
const asBob = Oidc.as("bob")

test("only its owner reaches a list", () =>
  Effect.gen(function* () {
    const list = (yield* Tasks.client)("ann")
    yield* list.Add({ text: "Buy milk" }, asAnn)
    // `flip` expects a failure, and returns its error.
    const refused = yield* Effect.flip(list.List(undefined, asBob))
    assert.equal(refused._tag, "Forbidden")
  }).pipe(Effect.provide(cluster), Effect.runPromise))

test("the tasks survive a crash of the leader", () =>
  Effect.gen(function* () {
    const list = (yield* Tasks.client)("ann")
    const { crash, leader } = yield* TestCluster
    yield* list.Add({ text: "Buy milk" }, asAnn)
    yield* list.SetDone({ id: 1, isDone: true }, asAnn)
    yield* crash(yield* leader)
    assert.deepEqual(yield* list.List(undefined, asAnn), [{ id: 1, text: "Buy milk", isDone: true }])
  }).pipe(Effect.provide(cluster), Effect.runPromise))
