import { expect, it } from "@effect/vitest"
import { Clock, Effect, Exit, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, ReadOnly, ReplicatedClient, TimeLimit } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"

const payload = { ms: Schema.Finite }

const Mill = Actor.make("Mill", {
  rpcs: RpcGroup.make(
    Rpc.make("Grind", { payload }),
    Rpc.make("Order", { payload }),
    Rpc.make("Weigh", { payload }).annotate(ReadOnly, true).annotate(TimeLimit, "200 millis"),
  ),
})

const Haul = Job.make("Haul", { payload: Schema.Finite, run: (ms) => Effect.sync(() => busyFor(ms)) })

const services = [Actor.implement(Mill, {
  state: Schema.Null,
  initial: null,
  uses: [Haul],
  handlers: {
    *Grind({ ms }) {
      busyFor(ms)
    },
    Order: ({ ms }) => Haul.enqueue(ms),
    Weigh: ({ ms }) => Effect.sync(() => busyFor(ms)),
  },
})]

const timed = Effect.fnUntraced(function* <A, E>(effect: Effect.Effect<A, E>) {
  const startMs = yield* Clock.currentTimeMillis
  const exit = yield* Effect.exit(effect)
  return { exit, tookMs: (yield* Clock.currentTimeMillis) - startMs }
})

it.effect("a call and a read take as long as their handlers are busy, whatever their time limits", () =>
  Effect.gen(function* () {
    const mill = (yield* Mill.client)()
    yield* mill.Grind({ ms: 0 })
    for (const { exit, tookMs } of [yield* timed(mill.Grind({ ms: 300 })), yield* timed(mill.Weigh({ ms: 300 }))]) {
      expect(exit).toEqual(Exit.void)
      expect(tookMs).toBeGreaterThanOrEqual(300)
      expect(tookMs).toBeLessThan(350)
    }
  }).pipe(Effect.provide(TestCluster.layer({ services }))))

it.effect("with time limits, a handler is stopped at its limit", () =>
  Effect.gen(function* () {
    const mill = (yield* Mill.client)()
    yield* mill.Weigh({ ms: 150 })
    const { exit, tookMs } = yield* timed(mill.Weigh({ ms: 60_000 }))
    expect(String(exit)).toContain("it was stopped after 200ms")
    expect(tookMs).toBeGreaterThanOrEqual(200)
    expect(tookMs).toBeLessThan(250)
  }).pipe(Effect.provide(TestCluster.layer({ services, timeLimits: true }))))

it.effect("a leader that is busy for long loses its leadership", () =>
  Effect.gen(function* () {
    const { leader } = yield* TestCluster
    const mill = (yield* Mill.client)()
    const { status } = yield* ReplicatedClient
    // The call is repeated at the next leader, so the first one may be elected again.
    const reign = Effect.zipWith(leader, status, (name, all) =>
      all.map((node) =>
        Result.getOrUndefined(node.status)
      ).find((one) => one?.node === name)?.reign)
    const first = yield* reign
    yield* Effect.forkChild(mill.Grind({ ms: 4000 }))
    expect([first, undefined]).not.toContain(yield* Effect.delay(reign, 2000))
  }).pipe(Effect.provide(TestCluster.layer({ services }))))
