import { expect, it } from "@effect/vitest"
import { Clock, Duration, Effect, Option, Random, Result, Stream } from "effect"
import { Slot } from "../../../../src/model/Slot.ts"
import { Link, type Links } from "../../../../src/network/mod.ts"
import { blocks, range, replay } from "../../../support/seeds.ts"
import { simulate } from "../../../support/simulate.ts"
import { decided, elected, electionTimeoutMs, machines, startAll } from "../machines.ts"

it.effect("ReplicatedLog: a leader that resigns is replaced within a few message delays, every time, and no decision is lost", () =>
  simulate(Effect.gen(function* () {
    let nodes = yield* Effect.flatMap(startAll(machines(["a", "b", "c"])), elected)
    for (let round = 0; round < 30; round++) {
      const [leader, ...others] = nodes
      yield* leader.log.propose(round)
      const before = yield* Clock.currentTimeMillis
      yield* leader.log.resign
      const next = yield* leader.log.leader
      expect(Option.isSome(next) && next.value !== leader.machine.id).toBe(true)
      nodes = yield* elected([...others, leader] as const)
      expect((yield* Clock.currentTimeMillis) - before).toBeLessThan(electionTimeoutMs / 4)
    }
    expect((yield* decided(nodes[2].log, 30)).map(({ command }) => command)).toEqual(
      Array.from({ length: 30 }, (_, n) => n),
    )
  })))

it.effect("ReplicatedLog: a leader hands over to a member that took part in its last decision, also after a quiet time", () =>
  simulate(Effect.gen(function* () {
    const [a, b, c] = yield* startAll(machines(["a", "b", "c"]))
    yield* elected([a, b, c] as const)
    yield* Effect.andThen(a.machine.crash, Effect.sleep(10 * electionTimeoutMs))
    const [leader, other] = yield* elected([b, c] as const)
    yield* Effect.andThen(leader.log.propose("x"), Effect.sleep("1 second"))
    const [waited] = yield* Effect.timed(leader.log.resign)
    // Four message delays, and no election timeout.
    expect(Duration.toMillis(waited)).toBeLessThanOrEqual(40)
    expect(yield* leader.log.leader).toEqual(Option.some(other.machine.id))
  })))

it.effect("ReplicatedLog: a node that resigns waits for nobody if it is alone, and at most 300 ms for others", () =>
  simulate(Effect.gen(function* () {
    const [alone] = yield* Effect.flatMap(startAll(machines(["a"])), elected)
    const [atOnce] = yield* Effect.timed(alone.log.resign)
    expect(Duration.toMillis(atOnce)).toBe(0)
    expect(yield* alone.log.propose("x")).toMatchObject({ slot: 0 })
    yield* alone.machine.crash
    const [leader, ...others] = yield* Effect.flatMap(startAll(machines(["b", "c", "d"])), elected)
    for (const { machine } of others) yield* machine.crash
    const [inVain] = yield* Effect.timed(leader.log.resign)
    expect(Duration.toMillis(inVain)).toBe(300)
  })))

/** Many messages arrive long after later ones, and some are lost. */
const slow: Links = { ...Link.perfect, delay: Link.logNormal(5, 1.5), loss: 0.05, duplication: 0.05 }

const file = "test/protocols/*/common.test.ts"

for (const seeds of blocks(2, 7)) {
  it.effect(`ReplicatedLog: while nodes resign and crash, reads see every acknowledged write, with and without leases: seeds ${range(seeds)}`, () =>
    Effect.forEach(seeds, (seed) =>
      simulate(
        Effect.gen(function* () {
          const lease = seed % 2 === 0 ? {} : { lease: { duration: "100 millis", maxClockDrift: 0.01 } } as const
          const nodes = yield* startAll(machines(["a", "b", "c"], { timeout: "300 millis", ...lease }))
          const logs = nodes.map(({ log }) => log)
          const any = Effect.flatMap(Random.nextIntBetween(0, 2), (at) => Effect.fromNullishOr(logs[at]))
          let acknowledged = -1
          const write = Effect.gen(function* () {
            const placed = yield* Effect.option(Effect.flatMap(any, (log) => log.propose(1)))
            if (Option.isSome(placed)) acknowledged = Math.max(acknowledged, placed.value.slot)
          })
          const read = Effect.gen(function* () {
            const before = acknowledged
            const end = yield* Effect.option(Effect.flatMap(any, (log) => log.readIndex))
            if (Option.isSome(end)) expect(end.value, replay(file, seed)).toBeGreaterThan(before)
          })
          const work = Array.from({ length: 5 }, () => [write, read]).flat().map(Effect.delay(3))
          const working = yield* Effect.forkScoped(
            Effect.forEach(work, (one) => Effect.forever(one), { concurrency: "unbounded" }),
          )
          for (let n = 0; n < 30; n++) {
            yield* Effect.sleep(yield* Random.nextIntBetween(1, 300))
            yield* Effect.forEach(logs, ({ resign }) => resign, { concurrency: "unbounded" })
            if (n % 3 > 0) continue
            const at = n / 3 % 3
            const machine = nodes[at]?.machine ?? nodes[0].machine
            yield* machine.crash
            yield* Effect.sleep(yield* Random.nextIntBetween(1, 300))
            logs[at] = yield* machine.start
          }
          expect(acknowledged, replay(file, seed)).toBeGreaterThan(20)
          // A read that missed a write would have ended it.
          expect(working.pollUnsafe()).toBeUndefined()
        }),
        { links: slow, seed },
      ), { discard: true }))
}

it.effect("ReplicatedLog: a command proposed while the leader resigns is decided, or its outcome is reported as unknown", () =>
  simulate(Effect.gen(function* () {
    const [leader, next] = yield* Effect.flatMap(startAll(machines(["a", "b", "c"])), elected)
    const asking = Effect.forEach(
      Array.from({ length: 20 }, (_, n) => n),
      (n) => Effect.delay(Effect.result(leader.log.propose(n)), n % 5),
      { concurrency: "unbounded" },
    )
    const [outcomes] = yield* Effect.all([asking, Effect.delay(leader.log.resign, 2)], { concurrency: "unbounded" })
    yield* next.log.propose("last")
    const { decided: end } = yield* next.log.status
    const slots = yield* next.log.decidedSlots(Slot.make(0)).pipe(Stream.take(end), Stream.runCollect)
    const known = slots.flatMap(({ commands }) => commands)
    for (const [n, outcome] of outcomes.entries()) {
      if (Result.isSuccess(outcome)) expect(known).toContain(n)
      else expect(outcome.failure._tag).toBe("LeaderChanged")
    }
  })))
