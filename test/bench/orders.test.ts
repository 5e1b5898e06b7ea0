import { describe, expect, it } from "@effect/vitest"
import { Cause, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { Gaps } from "../../bench/live/Gaps.ts"
import { fill, mixes, type Order, shape } from "../../bench/live/Load.ts"
import { loaderOf } from "../../bench/live/orders.ts"
import { zipf } from "../../bench/live/zipf.ts"

describe("zipf", () => {
  it("gives each key the share of its weight", () => {
    const [keys, draws] = [100, 100_000]
    const draw = zipf(keys)
    const drawn = Map.groupBy(Array.from({ length: draws }, (_, index) => draw(index / draws)), (key) => key)
    const weights = Array.from({ length: keys }, (_, key) => 1 / (key + 1) ** 0.99)
    const total = weights.reduce((sum, weight) => sum + weight)
    expect(drawn.size).toBe(keys)
    for (const [key, weight] of weights.entries()) {
      expect(drawn.get(key)?.length).toBeCloseTo(draws * weight / total, -0.5)
    }
  })

  it("gives the first of 10,000 keys a tenth of the calls, and reaches the last", () => {
    expect([0, 0.09, 0.11, 1 - 2 ** -53].map(zipf(10_000))).toEqual([0, 0, 1, 9_999])
  })
})

describe("Gaps", () => {
  const after = (startMs: number, ...timesMs: ReadonlyArray<number>): Gaps => {
    const gaps = new Gaps(startMs)
    for (const timeMs of timesMs) gaps.note(timeMs)
    return gaps
  }

  it("keeps the longest time between two events", () => expect(after(100, 101, 131, 133).longestMs).toBe(30))

  it("counts the wait for the first event", () => expect(after(100, 150, 151).longestMs).toBe(50))

  it("forgets earlier gaps, but not the start of the present one", () => {
    const gaps = after(100, 150)
    gaps.forget()
    gaps.note(160)
    expect(gaps.longestMs).toBe(10)
  })
})

describe("the load of an order", () => {
  /** A store whose puts take a millisecond, unless `delayMs` says otherwise for the nth. */
  const newStore = (delayMs: (nth: number) => number = () => 1) => {
    const puts: Array<{ readonly key: string; readonly value: string }> = []
    const count = (matches: (key: string) => boolean) =>
      Effect.delay(Effect.sync(() => new Set(puts.map(({ key }) => key).filter(matches)).size), 1)
    const loader = loaderOf({
      put: (key, value) => Effect.sleep(delayMs(puts.push({ key, value }))),
      get: (wanted) => count((key) => key === wanted),
      range: (prefix) => count((key) => key.startsWith(prefix)),
    })
    const run = Effect.fnUntraced(function* (order: Order) {
      const fiber = yield* Effect.forkChild(loader(order))
      yield* TestClock.adjust("1 minute")
      return yield* Fiber.join(fiber)
    })
    return { puts, run }
  }

  it.effect("puts a new value each time, and takes the keys in turn over several orders", () =>
    Effect.gen(function* () {
      const { puts, run } = newStore()
      yield* run(fill(200, 3))
      yield* run(fill(200, 297))
      expect(puts.map(({ key }) => key)).toEqual(
        Array.from({ length: 300 }, (_, nth) => `${nth % 200}`.padStart(8, "0")),
      )
      expect(new Set(puts.map(({ value }) => value)).size).toBe(300)
      expect(new Set(puts.map(({ value }) => value.length))).toEqual(new Set([256]))
    }))

  it.effect("reports a pause only if no client gets an answer", () =>
    Effect.gen(function* () {
      const { run } = newStore((nth) => nth === 1 || nth === 102 ? 30 : 1)
      const order = { ...shape, ...mixes.puts, until: { calls: 100 } }
      expect(yield* run({ ...order, clients: 2 })).toMatchObject({ longestGapMs: 1, latency: { maxMicros: 30_000 } })
      expect(yield* run({ ...order, clients: 1 })).toMatchObject({ longestGapMs: 30 })
    }))

  it.effect("reads without a put, and does not count a read that misses rows", () =>
    Effect.gen(function* () {
      const { puts, run } = newStore()
      const reads = { ...shape, keys: 100, clients: 1, until: { durationMs: 5 } }
      yield* run(fill(99))
      const cause = yield* Effect.flip(Effect.sandbox(run({ ...reads, ...mixes.ranges })))
      expect(Cause.squash(cause)).toBe("range 000000 found 99 of 100 rows")
      yield* run(fill(100, 1))
      for (const mix of [mixes.gets, mixes.ranges]) expect((yield* run({ ...reads, ...mix })).latency.count).toBe(5)
      expect(puts).toHaveLength(100)
    }))
})
