/** Later work passes a crowd of timers, and a burst that a new leader has yet to go through. */
import { expect } from "@effect/vitest"
import { Duration, Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { onTestFinished } from "vitest"
import { Actor, Job, ReadOnly } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { knobs } from "../../src/internal/knobs.ts"
import { RowLanes } from "../../src/replicated/replica/writeSets/RowLanes.ts"
import { inCluster } from "./fixture.ts"

const Member = Actor.make("Member", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Burst", { payload: { count: Schema.Int, ms: Schema.Int } }),
    Rpc.make("Night", { payload: { count: Schema.Int } }),
    Rpc.make("Wake", { payload: { after: Schema.Int } }),
    Rpc.make("Enqueue"),
    Rpc.make("Relay"),
    Rpc.make("WorkAndSend", { payload: Schema.Int }),
    Rpc.make("Work", { payload: Schema.Int }),
    Rpc.make("Done", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
})

const Fetch = Job.make("Fetch", { payload: Schema.Int, run: () => Effect.void })

const work = (ms: number, self: Actor.Self<typeof Member, number>) =>
  Effect.asVoid(self.update((done) => (busyFor(ms), done + 1)))

const member = Actor.implement(Member, {
  state: Schema.Int,
  initial: 0,
  uses: [Fetch],
  onResult: { Fetch: ({ payload }, self) => work(payload, self) },
  handlers: {
    *Burst({ count, ms }) {
      for (let number = 0; number < count; number++) yield* Member.send(`${number}`).Work(ms)
    },
    *Night({ count }) {
      for (let number = 0; number < count; number++) yield* Member.send(`${number}`).Wake({ after: 1000 + 2 * number })
    },
    Wake: ({ after }, self) => self.timer("work", { after }).Work(10),
    Enqueue: () => Fetch.enqueue(10),
    Relay: (_, self) => Member.send(self.key).Work(0),
    WorkAndSend: (ms, self) => Effect.andThen(work(ms, self), Member.send("next").Work(ms)),
    Work: work,
    Done: (_, self) => self.state,
  },
})

inCluster("the jobs of many actors pass a crowd of timers", function* () {
  const [at, names] = [yield* Member.client, Array.from({ length: 40 }, (_, number) => `late ${number}`)]
  const forAll = <A, E>(act: (name: string) => Effect.Effect<A, E>) => Effect.forEach(names, act, { concurrency: 40 })
  const { maxAgendaRows } = knobs
  onTestFinished(() => void (knobs.maxAgendaRows = maxAgendaRows))
  knobs.maxAgendaRows = 1024
  yield* Effect.andThen(at("bad").Night({ count: 1500 }), Effect.sleep("3 seconds"))
  yield* forAll((name) => at(name).Enqueue())
  expect(new Set(yield* Effect.delay(forAll((name) => at(name).Done()), "2 seconds"))).toEqual(new Set([1]))
  expect(yield* at("1499").Done()).toBe(0)
}, { services: [member] })

inCluster("a new leader runs a later message before it has gone through an old burst", function* () {
  const [at, { crash, leader }] = [yield* Member.client, yield* TestCluster]
  yield* Effect.andThen(at("bad").Burst({ count: 5000, ms: 10 }), Effect.sleep("2 seconds"))
  // Sorting a row into its lane takes time on a real node.
  const { laneOf } = RowLanes.prototype
  onTestFinished(() => void (RowLanes.prototype.laneOf = laneOf))
  RowLanes.prototype.laneOf = function (...args) {
    busyFor(0.2)
    return laneOf.apply(this, args)
  }
  yield* Effect.flatMap(leader, crash)
  yield* at("ann").Relay()
  expect(yield* Effect.delay(at("ann").Done(), 500)).toBe(1)
}, { services: [member] })

inCluster("a call that has waited for a slow call does not wait for its slow message too", function* () {
  const at = yield* Member.client
  yield* at("ann").Work(0)
  yield* Effect.forkChild(at("bad").WorkAndSend(150))
  const [waited] = yield* Effect.delay(Effect.timed(at("ann").Work(0)), 50)
  expect(Duration.toMillis(waited)).toBeLessThan(150)
  expect(yield* Effect.delay(at("next").Done(), 500)).toBe(1)
}, { services: [member], timeLimits: true })
