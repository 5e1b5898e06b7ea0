import { expect, it } from "vitest"
import { usesRealWorld } from "./lanes.ts"

it("a test of simulated days only computes", () => {
  expect(usesRealWorld("test/services/simulation.system.test.ts")).toBe(false)
})

it("a test whose helper starts processes uses the real world", () => {
  expect(usesRealWorld("test/actors/memory.system.test.ts")).toBe(true)
})
