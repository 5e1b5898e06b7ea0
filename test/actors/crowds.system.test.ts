/** A fan-out gives each of its actors a lane. Other actors still must not wait for a round of all those. */
import { expect } from "@effect/vitest"
import { Clock, Duration, Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, ReadOnly } from "@synod/synod"
import { busyFor } from "@synod/synod/testing"
import { inCluster } from "./fixture.ts"

const Way = Schema.Literals(["a relay", "timers", "staggered timers", "jobs"])
const Plan = { way: Way, ms: Schema.Int }

const Member = Actor.make("Member", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Flood", { payload: { ...Plan, count: Schema.Int } }),
    Rpc.make("Invite", { payload: { to: Schema.String, at: Schema.Finite } }),
    Rpc.make("Remind", { payload: { at: Schema.Finite } }),
    Rpc.make("Step", { payload: Plan }),
    Rpc.make("Work", { payload: Schema.Int }),
    Rpc.make("Done", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
})

const Fetch = Job.make("Fetch", { payload: Schema.Int, run: () => Effect.void })

const work = (ms: number, self: Actor.Self<typeof Member, number>) =>
  Effect.asVoid(self.update((done) => (busyFor(ms), done + 1)))

/** Too few are due together to make a crowd by their time. */
const staggerOf = (key: string): number => 10 + 10 * (Number(key) || 0)

const member = Actor.implement(Member, {
  state: Schema.Int,
  initial: 0,
  uses: [Fetch],
  onResult: { Fetch: ({ payload }, self) => work(payload, self) },
  handlers: {
    *Flood({ count, ...plan }) {
      for (let number = 0; number < count; number++) yield* Member.send(`${number}`).Step(plan)
    },
    *Step({ ms, way }, self) {
      if (way === "a relay") yield* Member.send(self.key).Work(ms)
      else if (way === "timers") yield* self.timer("work", { after: 10 }).Work(ms)
      else if (way === "staggered timers") yield* self.timer("work", { after: staggerOf(self.key) }).Work(2 * ms)
      else yield* Fetch.enqueue(ms)
    },
    Invite: ({ at, to }) => Member.send(to).Remind({ at }),
    Remind: ({ at }, self) => self.timer("work", { at }).Work(10),
    Work: work,
    Done: (_, self) => self.state,
  },
})

for (const way of Way.literals) {
  for (const [count, ms] of [[600, 10], [80, 100]] as const) {
    inCluster(`later work passes ${count} known actors that get runs of ${ms} ms by ${way}`, function* () {
      const at = yield* Member.client
      const flood = at("bad").Flood({ count, ms, way })
      yield* Effect.all([flood, Effect.sleep("30 seconds"), at("ann").Step({ ms, way }), Effect.sleep("2 seconds")])
      yield* Effect.all([flood, Effect.sleep("2 seconds"), at("ann").Step({ ms, way })])
      expect(yield* Effect.delay(at("ann").Done(), 800)).toBe(2)
      const all = Effect.forEach(Array(count).keys(), (number) => at(`${number}`).Done(), { concurrency: 64 })
      expect(new Set(yield* Effect.delay(all, "30 seconds"))).toEqual(new Set([2]))
    }, { services: [member] })
  }
}

for (const [count, ms] of [[600, 10], [80, 100]] as const) {
  inCluster(`a later call passes the calls of ${ms} ms for ${count} known actors`, function* () {
    const at = yield* Member.client
    const flood = Effect.forEach([...Array(count).keys()], (number) => at(`${number}`).Work(ms), { concurrency: count })
    yield* Effect.all([flood, at("ann").Work(ms), Effect.sleep("2 seconds"), Effect.forkChild(flood)])
    const [took] = yield* Effect.delay(Effect.timed(at("ann").Work(ms)), "1 second")
    expect(Duration.toMillis(took)).toBeLessThan(500)
  }, { services: [member] })
}

inCluster("timers that one actor has had set over a long time are no crowd, and pass one", function* () {
  const at = yield* Member.client
  const floodMs = (yield* Clock.currentTimeMillis) + 110_000
  const users = Array.from({ length: 24 }, (_, number) => `user ${number}`)
  const flood = at("bad").Flood({ count: 1500, ms: 10, way: "timers" })
  yield* Effect.all([flood, Effect.sleep("30 seconds"), Effect.forEach(users, (user) => at(user).Work(10))])
  for (const [number, to] of users.entries()) {
    yield* Effect.delay(at("team").Invite({ to, at: floodMs + 1000 + 150 * number }), "3 seconds")
  }
  yield* Effect.sleep(floodMs - (yield* Clock.currentTimeMillis))
  yield* Effect.andThen(flood, Effect.sleep("6 seconds"))
  expect(new Set(yield* Effect.forEach(users, (user) => at(user).Done()))).toEqual(new Set([2]))
}, { services: [member] })
