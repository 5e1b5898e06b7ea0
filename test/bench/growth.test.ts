import { expect, it } from "@effect/vitest"
import type { Figures } from "../../bench/growth/measureSize.ts"
import { reportOf } from "../../bench/growth/sections.ts"

const latency = { count: 500, p50Micros: 1, p90Micros: 2, p99Micros: 3_000, p999Micros: 4_000, maxMicros: 5_000 }
const outcome = { elapsedMs: 250, longestGapMs: 4, latency }
const figures: Figures = {
  ...{ puts: outcome, gets: outcome, ranges: outcome, snapshots: 3, leaderChanges: 0 },
  ...{ memoryMiB: 100, peakMiB: 120, writtenPerByte: 5, catchUpMs: 2_000, restartMs: 1_000 },
}

it("every table of `growth` says which size was refused and why, and its plots leave that size out", () => {
  const { sections } = reportOf(
    [{ system: "a", rows: 1_000, result: figures }, { system: "a", rows: 10_000, result: { refusal: "it is full" } }],
    { clients: 1, puts: [1, 1], readMs: 1, warmUpMs: 1 },
    "3",
  )
  expect(sections.map(({ table }) => table.rows.map((row) => row.slice(1, 4)))).toEqual([
    [[1_000, 2_000, 3], [10_000, "refused", null]],
    [[1_000, 4, 3], [10_000, "refused", null]],
    [[1_000, 100, 120], [10_000, "refused", null]],
  ])
  for (const { notes, plots } of sections) {
    expect(notes).toEqual(['"a" refused 10,000 rows: it is full.'])
    expect(plots?.[0]?.series).toMatchObject([{ name: "a", points: [{ x: "1,000" }] }])
  }
})
