/** A handler that no time limit can interrupt, because it is within native code, delays others only at first. */
import { expect, it } from "@effect/vitest"
import { Duration, Effect, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { contractOf } from "../../../src/actors/admin.ts"
import { LateStops } from "../../../src/replicated/replica/turns/LateStops.ts"
import { Turns } from "../../../src/replicated/replica/turns/Turns.ts"

const payload = { ms: Schema.Int }
const User = Actor.make("User", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Hash", { payload }),
    Rpc.make("Later", { payload }),
    Rpc.make("Verify", { payload }).annotate(ReadOnly, true),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
})

let runs = 0
const hash = ({ ms }: { ms: number }) =>
  Effect.sync(() => {
    if (ms < 0) busyFor(Infinity)
    if (ms > 0) runs++, busyFor(ms, { native: true })
  })

const server = Actor.implement(User, {
  state: Schema.Int,
  initial: 0,
  handlers: {
    Hash: (given, self) => Effect.andThen(hash(given), Effect.asVoid(self.update((count) => count + 1))),
    Later: (given, { key }) => User.send(key).Hash(given),
    Verify: hash,
    Count: (_, self) => self.state,
  },
})

const onCluster = (seed: number) => <A, E, R>(test: Effect.Effect<A, E, R>) =>
  Effect.provide(Effect.andThen(Effect.sync(() => runs = 0), test), [
    TestCluster.layer({ services: [server], timeLimits: true, seed }),
    Logger.layer([]),
  ])

/** How long a healthy actor's calls wait in all, over so many seconds. None may fail. */
const secondsLost = Effect.fnUntraced(function* (seconds: number) {
  const call = Effect.delay(Effect.timed((yield* User.client)("healthy").Hash({ ms: 0 })), 500)
  const waits = yield* Effect.replicateEffect(call, 2 * seconds)
  return waits.reduce((sum, [took]) => sum + Duration.toSeconds(took), 0)
})

const cases = (["Hash", "Later", "Verify"] as const).flatMap((way) => [1, 2].map((seed) => ({ way, seed })))

it.effect.each(cases)(
  "$way beyond its limit runs at most once per node (seed $seed)",
  ({ seed, way }) =>
    Effect.gen(function* () {
      yield* secondsLost(1)
      const bad = Effect.exit((yield* User.client)("bad")[way]({ ms: 6000 }))
      yield* Effect.forkChild(Effect.forever(Effect.andThen(bad, Effect.sleep("3 seconds"))))
      expect(yield* secondsLost(30)).toBeLessThan(8)
      expect(runs).toBeLessThanOrEqual(3)
    }).pipe(onCluster(seed)),
)

it.effect("such a message is listed, and does not run again after its actor's probation", () =>
  Effect.gen(function* () {
    yield* Effect.andThen((yield* User.client)("bad").Later({ ms: 6000 }), Effect.sleep("20 seconds"))
    runs = 0
    yield* Effect.sleep("7 minutes")
    const { rows } = yield* (yield* contractOf("User").client)._messages({ limit: 9, onlyFaulty: true })
    expect(rows.map(({ fault }) => fault?.error)).toEqual([expect.stringContaining("native code")])
    expect(runs).toBe(0)
  }).pipe(onCluster(1)))

it.effect.each(cases)(
  "$way within its limit runs once for each further actor (seed $seed)",
  ({ seed, way }) =>
    Effect.gen(function* () {
      const at = yield* User.client
      const use = (key: string) => Effect.all([at(key)[way]({ ms: 1500 }), secondsLost(5)], { concurrency: 2 })
      yield* use("first")
      runs = 0
      yield* Effect.forEach("abc", use)
      expect(runs).toBe(3)
      expect(yield* at("c").Count()).toBe(way === "Verify" ? 0 : 1)
    }).pipe(onCluster(seed)),
)

it("a stall without processor time counts against a run only if it meets the same run twice", () => {
  const turns = new Turns({ after: () => () => {}, nowMs: () => 0 })
  const stops = new LateStops({ turns, timers: { processorMs: () => 1 }, machine: { isStored: false } } as never)
  const runnable = { procedure: "User.Hash", actor: "busy", limitMs: 5000 }
  const isBlamed = (name: string) => stops.judge({ runnable, name, limitMs: 250, elapsedMs: 6000 }) !== undefined
  expect(["call 1", "call 2", "call 2"].map(isBlamed)).toEqual([false, false, true])
})

it.effect("after a late stop, endless runs of many actors still get the whole time limit only twice", () =>
  Effect.gen(function* () {
    const at = yield* User.client
    yield* at("first").Hash({ ms: 600 })
    const endless = (key: string) => Effect.map(Effect.flip(Effect.sandbox(at(key).Hash({ ms: -1 }))), String)
    const limits = (yield* Effect.forEach("abcdef", endless)).map((why) => /stopped after ([^,;]+)/.exec(why)?.[1])
    expect(limits).toEqual(["5s", "5s", "2s 500ms", "1s 250ms", "1s 200ms", "1s 200ms"])
  }).pipe(onCluster(1)))
