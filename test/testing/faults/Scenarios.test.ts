import { describe, expect, it } from "@effect/vitest"
import { Schedule } from "../../../src/testing/faults/mod.ts"
import * as Scenarios from "../../../src/testing/faults/Scenarios.ts"
import { a, b, nodes } from "./fixture.ts"

const four = nodes.slice(0, 4)

/** The partitions of a scenario that are no silences, in a form that does not depend on the order of their parts. */
const splitsOf = (number: number): ReadonlyArray<string> =>
  Scenarios.schedule(four, 1, number).strikes.flatMap(({ fault }) =>
    fault._tag === "Partition" && fault.groups.length > 0 ? [fault.groups.map(String).sort().join(" | ")] : []
  )

describe("the scenarios of Twins", () => {
  it("are all 3,375 ways to split four nodes and a twin into two parts three times", () => {
    const all = Array.from({ length: Scenarios.count(4, 1) }, (_, number) => splitsOf(number))
    expect(new Set(all.map(String)).size).toBe(3375)
    expect(new Set(all.map(({ length }) => length))).toEqual(new Set([3]))
    const splits = [...new Set(all.flat())]
    expect(splits).toHaveLength(15)
    for (const split of splits) expect(split.split(/,| \| /).sort()).toEqual(["a", "a.twin", "b", "c", "d"])
  })

  it("give the twin to the next node once all are through", () => {
    expect([3374, 3375].map((number) => Schedule.liarsOf(Scenarios.schedule(four, 1, number)))).toEqual([[a], [b]])
  })
})
