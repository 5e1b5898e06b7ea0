import { expect, it } from "@effect/vitest"
import type { StateMachine } from "../../../src/replicated/machine/StateMachine.ts"
import { type ServiceClock, Ticker } from "../../../src/replicated/replica/clocks.ts"

it("a ticker that has stopped sets no timer, though a late batch is applied", () => {
  const timers = new Set<() => void>()
  const after = (_: number, fire: () => void) => {
    timers.add(fire)
    return () => timers.delete(fire)
  }
  const machine = { due: 500, serviceDue: 500, dateDue: Infinity, nowMs: 0 } as StateMachine
  const ticker = new Ticker(machine, { nowMs: 0, runMs: 0 } as ServiceClock, { after }, () => {})
  ticker.lead(true)
  expect(timers.size).toBe(1)
  ticker.stop()
  ticker.arm()
  expect(timers.size).toBe(0)
})

it("a ticker that has stopped sets no timer, though its last one had expired already", () => {
  const expired: Array<() => void> = []
  const after = (_: number, fire: () => void) => (expired.push(fire), () => {})
  const machine = { due: 0, serviceDue: 0, dateDue: Infinity, nowMs: 0 } as StateMachine
  const ticker = new Ticker(machine, { nowMs: 0, runMs: 0 } as ServiceClock, { after }, () => {})
  ticker.lead(true)
  ticker.stop()
  expired.pop()!()
  expect(expired).toEqual([])
})
