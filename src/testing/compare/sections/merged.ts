import type { Series } from "../report/Report.ts"

/** Makes one series of those with the same points, which would hide each other or crowd the plot. */
export const merged = (all: ReadonlyArray<Series>): ReadonlyArray<Series> =>
  Array.from(Map.groupBy(all, ({ points }) => JSON.stringify(points)).values())
    .map((same) =>
      same.reduce((one, { name }) => ({ ...one, name: `${one.name}, ${name}`, colorOf: one.colorOf ?? one.name }))
    )
