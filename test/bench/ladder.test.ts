import { expect, it } from "@effect/vitest"
import { tableOf } from "../../bench/ladder/climb.ts"

it("a rung adds its time per call minus that of the rung below, even if that is negative", () => {
  const step = (name: string, callsPerSecond: number, nodesMicros: number) => ({
    name,
    round: { callsPerSecond, nodesMicros, loaderMicros: 10, p99Micros: 2500 },
  })
  expect(tableOf([step("floor", 10_000, 50), step("middle", 2000, 90), step("top", 2500, 95)]).rows).toEqual([
    ["floor", 10_000, 2.5, 100, null, 60, null],
    ["middle", 2000, 2.5, 500, 400, 100, 40],
    ["top", 2500, 2.5, 400, -100, 105, 5],
  ])
})
