import { describe, expect, it } from "@effect/vitest"
import type { Wait } from "../../bench/live/waits.ts"
import { keepsBound } from "../../bench/neighbours/waits.ts"
import { noToll } from "../../src/testing/builtin/neighbours/Neighbour.ts"

const ofCaller = (...caller: ReadonlyArray<Wait>) => ({ failed: 0, caller, reader: [] })

describe("The bound of a healthy actor", () => {
  const slow = { ...noToll, runMs: 300 }
  const endless = { ...noToll, onceMs: 5000 }

  it("allows one run and 100 ms for each wait, of the caller or the reader", () => {
    expect(keepsBound(ofCaller({ fromMs: 0, ms: 400 }, { fromMs: 9000, ms: 400 }), slow)).toBe(true)
    expect(keepsBound(ofCaller({ fromMs: 0, ms: 401 }), slow)).toBe(false)
    expect(keepsBound({ failed: 0, caller: [], reader: [{ fromMs: 0, ms: 401 }] }, slow)).toBe(false)
  })

  it("allows no failed call", () => expect(keepsBound({ ...ofCaller(), failed: 1 }, slow)).toBe(false))

  it("allows an endless handler its time limit once, after its first attempt", () => {
    const first = [{ fromMs: 0, ms: 260 }, { fromMs: 520, ms: 5050 }]
    expect(keepsBound(ofCaller(...first), endless)).toBe(true)
    expect(keepsBound(ofCaller(...first, { fromMs: 20_000, ms: 150 }), endless)).toBe(false)
    expect(keepsBound(ofCaller({ fromMs: 0, ms: 5300 }), endless)).toBe(false)
  })
})
