import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { Timers } from "../../../../src/internal/time/Timers.ts"
import { MemoryNetwork } from "../../../../src/network/mod.ts"
import { InvalidPace } from "../../../../src/protocols/log/settings.ts"
import { delayMs, simulate } from "../../../support/simulate.ts"
import { timed } from "../../../support/timed.ts"
import { elected, electionTimeoutMs, machines, startAll } from "../machines.ts"

const roundTripMs = 2 * delayMs
const durationMs = electionTimeoutMs / 2
const leased = { lease: { duration: durationMs, maxClockDrift: 0.25 } }
const three = ["a", "b", "c"] as const

const started = () => Effect.flatMap(startAll(machines(three, { ...leased, timeout: 1000 })), elected)

it.effect("ReplicatedLog: a leader with a lease answers reads at once, and a follower's reads take two round trips", () =>
  simulate(Effect.gen(function* () {
    const [leader, follower] = yield* started()
    const { slot } = yield* leader.log.propose("x")
    yield* Effect.sleep(roundTripMs)
    expect(yield* timed(leader.log.readIndex)).toBe(roundTripMs)
    const until = (yield* Clock.currentTimeMillis) + 3 * durationMs
    for (let now = 0; now < until; now = yield* Clock.currentTimeMillis) {
      expect(yield* timed(leader.log.readIndex)).toBe(0)
      expect(yield* leader.log.readIndex).toBe(slot + 1)
      yield* Effect.sleep(5)
    }
    expect(yield* timed(follower.log.readIndex)).toBe(2 * roundTripMs)
  })))

it.effect("ReplicatedLog: a leader that is cut off answers reads until its lease ends, and nobody else decides before that", () =>
  simulate(Effect.gen(function* () {
    const network = yield* MemoryNetwork
    const [leader, ...followers] = yield* started()
    yield* leader.log.readIndex
    yield* network.partition([[leader.machine.id], followers.map(({ machine }) => machine.id)])
    const reads: Array<{ readonly askedMs: number; readonly slot: number }> = []
    const read = Effect.gen(function* () {
      const askedMs = yield* Clock.currentTimeMillis
      reads.push({ askedMs, slot: yield* leader.log.readIndex })
    })
    const asking = Effect.forever(Effect.andThen(Effect.forkChild(Effect.ignore(read)), Effect.sleep(1)))
    const reader = yield* Effect.forkChild(asking)
    const [next] = yield* elected(followers)
    yield* next.log.propose("y")
    const decidedMs = yield* Clock.currentTimeMillis
    yield* Effect.sleep(1000)
    yield* Fiber.interrupt(reader)
    expect(reads.length).toBeGreaterThan(durationMs / 2)
    for (const { askedMs, slot } of reads) {
      expect(slot).toBe(0)
      expect(askedMs).toBeLessThan(decidedMs)
    }
  })))

it.effect("ReplicatedLog: a lease depends on the clock: if the leader's clock stands still, its reads are stale", () =>
  simulate(Effect.gen(function* () {
    const network = yield* MemoryNetwork
    const clock = { ...yield* Clock.Clock, monotonicTimeNanosUnsafe: () => 1n }
    // The timers of a suspended machine stand still too. Otherwise the leader would miss its quorum, and step down.
    const suspended = new Set<string>()
    const { after } = yield* Timers
    const nodes = yield* Effect.forEach(machines(three, leased), (machine) =>
      machine.start.pipe(
        Effect.provideService(Clock.Clock, clock),
        Effect.provideService(Timers, { after: (ms, fire) => after(ms, () => suspended.has(machine.id) || fire()) }),
        Effect.map((log) => ({ machine, log })),
      ))
    const [leader, ...followers] = yield* elected(nodes)
    yield* leader.log.readIndex
    suspended.add(leader.machine.id)
    yield* network.partition([[leader.machine.id], followers.map(({ machine }) => machine.id)])
    const [next] = yield* elected(followers)
    if (next === undefined) return expect.fail("there is no follower")
    const { slot } = yield* next.log.propose("y")
    expect(yield* Effect.timeout(leader.log.readIndex, roundTripMs)).toBe(slot)
  })))

it.effect("ReplicatedLog: refuses an impossible lease", () =>
  simulate(Effect.gen(function* () {
    const [machine] = machines(["a"], { lease: { duration: "100 millis", maxClockDrift: 1 } })
    const problem = "a clock drift of 1 is impossible; give a fraction from 0 to below 1"
    expect(yield* Effect.flip(machine.start)).toEqual(new InvalidPace({ problem }))
  })))
