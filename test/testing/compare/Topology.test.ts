import { describe, expect, it } from "@effect/vitest"
import { fiveRegions, lan, published, threeRegions } from "../../../src/testing/compare/Topology.ts"

// The published round trips are those of github.com/ibm-cloud-docs/vpc at 3fdff6f.
describe.each([lan, threeRegions, fiveRegions])("regions: $name", ({ regions, roundTripMs, source }) => {
  it("is square, with one row and one column per region", () => {
    expect(roundTripMs.map((row) => row.length)).toEqual(regions.map(() => regions.length))
    expect(roundTripMs).toHaveLength(regions.length)
    expect(new Set(regions).size).toBe(regions.length)
  })

  it("is symmetric, zero on the diagonal and positive elsewhere", () => {
    for (const [from, row] of roundTripMs.entries()) {
      for (const [to, roundTrip] of row.entries()) {
        expect(roundTrip).toBe(roundTripMs[to]?.[from])
        if (from === to) expect(roundTrip).toBe(0)
        else expect(roundTrip).toBeGreaterThan(0)
      }
    }
  })

  it("names the source and the year", () => {
    expect(source).toMatch(/IBM Cloud Docs.*2026|2026.*IBM Cloud Docs/)
  })
})

describe("regions", () => {
  it("has as many regions as each name says", () => {
    expect([lan, threeRegions, fiveRegions].map(({ regions }) => regions.length)).toEqual([5, 3, 5])
  })

  it("takes the mean of the two directions, which differ by at most 3 ms in the source", () => {
    expect(threeRegions.roundTripMs).toEqual([[0, 86, 140.5], [86, 0, 228.5], [140.5, 228.5, 0]])
    for (const [from, row] of published.entries()) {
      for (const [to, roundTrip] of row.entries()) {
        expect(Math.abs(roundTrip - (published[to]?.[from] ?? NaN))).toBeLessThanOrEqual(3)
      }
    }
  })

  it("has the same times for three regions as among the five", () => {
    expect(fiveRegions.roundTripMs.slice(0, 3).map((row) => row.slice(0, 3))).toEqual(threeRegions.roundTripMs)
  })
})
