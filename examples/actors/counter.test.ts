import assert from "node:assert/strict"
import { test } from "node:test"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"
import { Actor, Migration } from "@synod/synod"
import { TestActor, TestCluster } from "@synod/synod/testing"
import { Counter, CounterServer } from "./counter.ts"

test("each key has its own count", () =>
  Effect.gen(function* () {
    const counter = yield* Counter.client
    yield* counter("ann").Add({ by: 2 })
    assert.equal(yield* counter("ann").Add({ by: 3 }), 5)
    assert.equal(yield* counter("bob").Add({ by: 1 }), 1)
  }).pipe(Effect.provide(TestActor.layer({ services: [CounterServer] })), Effect.runPromise))

/** A trial that adds to the counter "expired" when it ends. */
const Trial = Actor.make("Trial", { key: Schema.String, rpcs: RpcGroup.make(Rpc.make("Begin"), Rpc.make("End")) })

const TrialServer = Actor.implement(Trial, {
  uses: [Counter],
  handlers: {
    Begin: (_, trial) => trial.timer("end", { after: "30 days" }).End(),
    End: () => Counter.send("expired").Add({ by: 1 }),
  },
})

test("a trial is counted when it expires", () =>
  Effect.gen(function* () {
    const [trial, { sent }] = [yield* Trial.client, yield* TestActor]
    yield* trial("ann").Begin()
    yield* TestClock.adjust("30 days")
    assert.deepEqual(yield* sent(Counter), [{ key: "expired", procedure: "Add", payload: { by: 1 } }])
  }).pipe(Effect.provide(TestActor.layer({ services: [TrialServer] })), Effect.runPromise))

const nameTheCount = Migration.rows("name the count", {
  table: "state.actors",
  from: Schema.Struct({ value: Schema.Int }),
  to: Schema.Struct({ count: Schema.Int }),
  convert: ({ value }) => ({ count: value }),
})

const NextCounterServer = Actor.implement(Counter, {
  state: Schema.Struct({ count: Schema.Int }),
  initial: { count: 0 },
  migrations: [nameTheCount],
  handlers: {
    *Add({ by }, counter) {
      const { count } = yield* counter.update(({ count }) => ({ count: count + by }))
      return count
    },
  },
})

test("a count survives a deploy that turns the state into a struct", () =>
  Effect.gen(function* () {
    const [counter, { deploy }] = [yield* Counter.client, yield* TestCluster]
    yield* counter("ann").Add({ by: 2 })
    yield* deploy([NextCounterServer])
    assert.equal(yield* counter("ann").Add({ by: 3 }), 5)
  }).pipe(Effect.provide(TestCluster.layer({ services: [CounterServer] })), Effect.runPromise))
