/** A snapshot reaches a follower on a slow link, although the leader's service makes new ones all the time. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Option } from "effect"
import { simulate } from "../../../support/simulate.ts"
import { elected, electionTimeoutMs, Machine, machines, pace, startAll } from "../machines.ts"
import { compactAll, slowDown, writeAndCompact } from "../steadily.ts"

const small = { ...pace, maxParts: 1, keep: 0 }

/** Three members, of which one is down. Its link is slow. */
const start = Effect.gen(function* () {
  const all = machines(["a", "b", "c"], { pace: small })
  const [leader, other, { machine }] = yield* Effect.flatMap(startAll(all), elected)
  yield* Effect.andThen(machine.crash, slowDown(machine.id, 300))
  return { leader: leader.log, other: other.log, machine, members: all.map(({ id }) => id) }
})

it.effect("ReplicatedLog: a replaced disk on a slow link gets its vote back under steady writes and snapshots", () =>
  simulate(Effect.gen(function* () {
    const { leader, machine, members, other } = yield* start
    yield* writeAndCompact([leader, other])
    const log = yield* new Machine(machine.id, { members, pace: small, rejoin: true }).start
    const poll = Effect.repeat(Effect.delay(log.status, 100), { until: ({ votes }) => votes })
    expect(Option.isSome(yield* Effect.timeoutOption(poll, "12 seconds"))).toBe(true)
  })))

/** The leader is sending a snapshot, and its service hands in the next one. `waited` is how long that takes. */
const sending = Effect.gen(function* () {
  const { leader, machine } = yield* start
  yield* Effect.all([leader.propose("x"), compactAll(leader), leader.propose("y"), Effect.delay(machine.start, 1000)])
  yield* Effect.sleep("2 seconds")
  const sinceMs = yield* Clock.currentTimeMillis
  const compacting = yield* Effect.forkScoped(Effect.andThen(compactAll(leader), Clock.currentTimeMillis))
  return { leader, machine, waited: Effect.map(Fiber.join(compacting), (nowMs) => nowMs - sinceMs) }
})

it.effect("ReplicatedLog: a new snapshot waits until the follower has the last one and the slots after it", () =>
  simulate(Effect.gen(function* () {
    const waitedMs = yield* (yield* sending).waited
    expect(waitedMs).toBeGreaterThan(5000)
    expect(waitedMs).toBeLessThan(7000)
  })))

it.effect("ReplicatedLog: a new snapshot waits only so long for a follower that has died", () =>
  simulate(Effect.gen(function* () {
    const { machine, waited } = yield* sending
    yield* machine.crash
    expect(yield* waited).toBeLessThan(17 * electionTimeoutMs)
  })))

it.effect("ReplicatedLog: a new snapshot does not wait for a follower that is slower than the writes", () =>
  simulate(Effect.gen(function* () {
    const { leader, waited } = yield* sending
    for (let count = 0; count < 3; count++) yield* leader.propose("x".repeat(1_000_000))
    expect(yield* waited).toBeLessThan(500)
  })))
