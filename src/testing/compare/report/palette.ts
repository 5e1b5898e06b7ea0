/**
 * The colours of series. They are CSS variables, so the theme of the page sets them; see `style.ts`.
 *
 * @module
 */
import { invariant } from "../../../role/invariant.ts"
import type { Plot, Series } from "./Report.ts"

/** The colour of a series, as a CSS value. */
export type Palette = (series: Series) => string

/** The number of variables: `--series-1` and so on. Further colours are shades of these. */
const variables = 8

const colorAt = (index: number): string => {
  const color = `var(--series-${index % variables + 1})`
  return index < variables ? color : `color-mix(in oklab, ${color}, var(--ink))`
}

const nameOf = ({ colorOf, name }: Series): string => colorOf ?? name

/** Gives each name one colour in all these plots: the first one that no other series beside it has. */
export const paletteOf = (plots: ReadonlyArray<Plot>): Palette => {
  const groups = plots.map(({ series }) => series.map(nameOf))
  const indices = new Map<string, number>()
  for (const name of new Set(groups.flat())) {
    const taken = new Set(groups.filter((group) => group.includes(name)).flat().map((other) => indices.get(other)))
    let index = 0
    while (taken.has(index)) index++
    indices.set(name, index)
  }
  return (series) => {
    const index = indices.get(nameOf(series))
    invariant(index !== undefined, `the series "${series.name}" is in none of the palette's plots`)
    return colorAt(index)
  }
}
