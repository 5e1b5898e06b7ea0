/** What a node expects of a run after pauses of its process, which make a quick run look slow. */
import { expect, it } from "@effect/vitest"
import { Costs, slowMs } from "../../../src/replicated/replica/turns/Costs.ts"

const costsAfter = (limitMs: number, times: ReadonlyArray<number>) => {
  const costs = new Costs()
  const run = { procedure: "KeyValue.Put", actor: "session", cohort: "session", limitMs }
  for (const ms of times) costs.note(run, ms, true)
  return costs.of(run)
}

const threePauses = [0.1, 30, 0.1, 0.1, 30, 0.1, 0.1, 100, 0.1]

it("a procedure without a time limit counts as quick again after one light run", () => {
  expect(costsAfter(Infinity, threePauses)).toBe(0.1)
})

it("it counts as slow for as long as its runs are", () => {
  expect(costsAfter(Infinity, [0.1, 60, 60])).toBe(60)
})

it("one with a time limit needs more quick runs than that", () => {
  expect(costsAfter(5000, threePauses)).toBeGreaterThanOrEqual(slowMs)
})
