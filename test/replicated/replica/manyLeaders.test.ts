/** The service's time where every replica proposes, on a model of their log. */
import { expect, it } from "vitest"
import { Clock, Effect, Random } from "effect"
import type { Batch } from "../../../src/replicated/machine/Batch.ts"
import { placed } from "../../../src/replicated/machine/commands/concurrent.ts"
import { SharedClock } from "../../../src/replicated/replica/commands/SharedClock.ts"
import { minLeaseMs } from "../../../src/services/limits.ts"

const [startMs, stepMs] = [1e9, 5]

/** Replicas with their own clocks, and a log that takes their batches after any delay. */
class World {
  realMs = 0
  /** The state after each batch. */
  readonly log: Array<{ batches: number; nowMs: number; serviceDue: number }> = []
  /** For each lease that has ended, the real time since its grant, as a share of its length. */
  readonly shares: Array<number> = []
  leases: Array<{ endMs: number; grantedMs: number; lengthMs: number }> = []
  travelling: Array<{ atMs: number; batch: Batch; lengthMs: number }> = []

  get last() {
    return this.log.at(-1) ?? { batches: 0, nowMs: 0, serviceDue: Infinity }
  }

  /** Starts a replica from a snapshot of so many batches. */
  replica(skewMs: number, snapshot = 0) {
    const machine = { batches: 0, nowMs: 0, serviceDue: Infinity, ...this.log[snapshot - 1] }
    const clock = new SharedClock({
      ...Effect.runSync(Clock.clockWith(Effect.succeed)),
      currentTimeMillisUnsafe: () => startMs + this.realMs + skewMs,
      monotonicTimeNanosUnsafe: () => BigInt(this.realMs) * 1_000_000n,
    }, machine)
    clock.observe(machine.nowMs)
    return {
      catchUp: () =>
        this.log.slice(machine.batches).forEach((state) => clock.observe(Object.assign(machine, state).nowMs)),
      propose: (delayMs: number, lengthMs = 0) => {
        const head = { origin: "", number: 0, seed: 0, length: 0, seen: machine.batches, seenMs: machine.nowMs }
        const batch = { ...head, nowMs: clock.nowMs, entries: [] }
        this.travelling.push({ atMs: this.realMs + delayMs, batch, lengthMs })
      },
    }
  }

  pass(ms: number): void {
    const realMs = this.realMs += ms
    for (const { batch, lengthMs } of this.travelling.filter(({ atMs }) => atMs <= realMs)) {
      const { batches, serviceDue } = this.last
      const nowMs = Math.max(this.last.nowMs, placed(batch, batches, serviceDue).nowMs)
      const ended = this.leases.filter(({ endMs }) => endMs <= nowMs)
      // The clocks round to milliseconds.
      this.shares.push(...ended.map(({ grantedMs, lengthMs }) => (realMs + 1 - grantedMs) / lengthMs))
      this.leases = this.leases.filter(({ endMs }) => endMs > nowMs)
      if (lengthMs > 0) this.leases.push({ endMs: nowMs + lengthMs, grantedMs: realMs, lengthMs })
      this.log.push({ batches: batches + 1, nowMs, serviceDue: Math.min(...this.leases.map(({ endMs }) => endMs)) })
    }
    this.travelling = this.travelling.filter(({ atMs }) => atMs > realMs)
  }
}

it.each([1, 2, 3, 4, 5, 6])("no lease ends early by more than a twentieth, whatever the clocks (seed %i)", (seed) => {
  const random = Effect.runSync(Random.withSeed(Effect.service(Random.Random), seed))
  const below = (end: number) => Math.floor(random.nextDoubleUnsafe() * end)
  const world = new World()
  const start = () => world.replica((below(3) - 1) * 3_600_000, world.log.length - below(3))
  const replicas = [start(), start(), start()]
  for (let step = 0; step < 10_000; step++) {
    if (below(50) === 0) replicas[below(3)] = start()
    replicas[below(3)]?.catchUp()
    replicas[below(9)]?.propose(below(below(10) === 0 ? 2000 : 30), [minLeaseMs, 400, 1000, 3000][below(8 * seed)])
    world.pass(below(100) === 0 ? below(5000) : stepMs)
  }
  expect(world.shares.length).toBeGreaterThan(100)
  expect(Math.min(...world.shares)).toBeGreaterThanOrEqual(1 / 1.05)
})

it.each([[40, 0.99], [150, 0.89]])("while batches always travel for %i ms, time keeps %f of its speed", (ms, speed) => {
  const world = new World()
  const replicas = [world.replica(0), world.replica(0), world.replica(0)]
  while (world.realMs < 20_000) {
    for (const { catchUp, propose } of replicas) {
      catchUp()
      propose(ms)
      world.pass(stepMs)
    }
  }
  expect((world.last.nowMs - startMs) / world.realMs).toBeGreaterThan(speed)
})

it("a batch whose time is limited keeps its date", () => {
  const head = { origin: "", number: 0, seed: 0, length: 0, entries: [] }
  expect(placed({ ...head, seen: 1, seenMs: 1000, nowMs: 9000, dateOffsetMs: 7 }, 2, 1500))
    .toMatchObject({ seen: 2, nowMs: 1499, dateOffsetMs: 9007 - 1499 })
})
