/** The time that leaders write to the log. Leases and sessions expire by it. */
import { describe, expect, it } from "vitest"
import { type Clock, Effect } from "effect"
import { ServiceClock } from "../../../src/replicated/replica/clocks.ts"

const hourMs = 3_600_000

/** A machine whose wall clock shows `wallMs`, and whose monotonic clock has counted `passedMs`. */
class Machine {
  passedMs = 0
  wallMs: number
  readonly time: ServiceClock

  constructor(wallMs: number) {
    this.wallMs = wallMs
    const nanos = () => BigInt(this.passedMs) * 1_000_000n
    this.time = new ServiceClock(
      {
        currentTimeMillisUnsafe: () => this.wallMs,
        currentTimeNanosUnsafe: () => BigInt(this.wallMs) * 1_000_000n,
        monotonicTimeNanosUnsafe: nanos,
        currentTimeMillis: Effect.sync(() => this.wallMs),
        currentTimeNanos: Effect.sync(() => BigInt(this.wallMs) * 1_000_000n),
        monotonicTimeNanos: Effect.sync(nanos),
        sleep: () => Effect.never,
      } satisfies Clock.Clock,
    )
  }

  pass(ms: number): void {
    this.passedMs += ms
    this.wallMs += ms
  }
}

describe("ServiceClock", () => {
  it("starts with the machine's clock if the log has no time yet", () => {
    expect(new Machine(hourMs).time.nowMs).toBe(hourMs)
  })

  it("does not fall behind its own later entries when the first of them is applied", () => {
    const leader = new Machine(hourMs)
    const first = leader.time.nowMs
    leader.pass(100)
    const second = leader.time.nowMs
    leader.time.observe(first, "itself")
    expect(leader.time.nowMs).toBeGreaterThanOrEqual(second)
  })

  it("does not jump ahead if the next leader's clock is an hour fast, so that no lease ends early", () => {
    const next = new Machine(2 * hourMs)
    next.time.observe(hourMs, "another")
    next.pass(10_000)
    expect(next.time.nowMs).toBeGreaterThanOrEqual(hourMs + 10_000)
    expect(next.time.nowMs).toBeLessThanOrEqual(hourMs + 10_500)
  })

  it("does not jump ahead if the leader's own clock is set forward", () => {
    const leader = new Machine(hourMs)
    leader.time.observe(leader.time.nowMs, "itself")
    leader.wallMs += hourMs
    leader.pass(1000)
    expect(leader.time.nowMs).toBeLessThanOrEqual(hourMs + 1050)
  })

  it("does not catch up at once if a clock that was right for an hour is set forward", () => {
    const leader = new Machine(hourMs)
    for (let passed = 0; passed < hourMs; passed += 1000) {
      leader.time.observe(leader.time.nowMs, "itself")
      leader.pass(1000)
    }
    leader.wallMs += 60_000
    expect(leader.time.nowMs).toBeLessThanOrEqual(2 * hourMs + 50)
  })

  it("approaches a clock that is ahead without overtaking it, to within twenty times the log's delay", () => {
    const leader = new Machine(hourMs + 1000)
    leader.time.observe(hourMs, "another")
    for (let passed = 0; passed < 60_000; passed += 5) {
      leader.pass(5)
      const { nowMs } = leader.time
      leader.pass(5)
      leader.time.observe(nowMs, "itself")
      expect(nowMs).toBeLessThanOrEqual(leader.wallMs)
    }
    expect(leader.time.nowMs).toBeGreaterThan(leader.wallMs - 20 * 5)
  })

  it("does not jump past leases from a leader whose time was behind (found by election, seed 5097)", () => {
    const next = new Machine(hourMs)
    next.time.observe(hourMs, "another")
    // Nobody leads for a while. Then a restarted node leads, for which no time has passed since.
    next.pass(10_000)
    next.time.observe(hourMs + 1, "another")
    next.pass(1000)
    expect(next.time.nowMs).toBeLessThanOrEqual(hourMs + 1 + 1050)
  })

  it("keeps running while its own entries are on their way", () => {
    const leader = new Machine(0)
    leader.time.observe(hourMs, "another")
    leader.pass(10)
    const { nowMs } = leader.time
    leader.pass(10)
    leader.time.observe(nowMs, "itself")
    expect(leader.time.nowMs).toBe(hourMs + 20)
  })

  it("continues from the log's time at the machine's pace if the machine's clock is behind or set back", () => {
    const behind = new Machine(0)
    behind.time.observe(hourMs, "another")
    behind.pass(1500)
    behind.wallMs = 0
    expect(behind.time.nowMs).toBe(hourMs + 1500)
  })
})
