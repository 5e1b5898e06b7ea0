/**
 * Cuts an excerpt out of the results of a suite.
 *
 * @module
 */
import { Effect } from "effect"
import { formatColumn, type Section } from "../../src/testing/compare/report/Report.ts"
import type { Excerpt } from "./contents.ts"
import { commandOf, PageRefused } from "./PageRefused.ts"
import type { Completed } from "./Recording.ts"

/** The section of an excerpt, with its rows and columns only. Refuses results that lack anything that it names. */
export const excerptOf: (result: Completed, excerpt: Excerpt) => Effect.Effect<Section, PageRefused> = Effect
  .fnUntraced(function* ({ name, report }, { hasNotes = false, rows: wanted = {}, title, without = [] }) {
    const lacking = (what: string) =>
      new PageRefused({
        problem: `the results of "${name}" have no ${what}`,
        cure: `run \`${commandOf(name)}\` with all programs that it needs, or correct bench/page/contents.ts`,
      })
    const section = report.sections.find((section) => section.title === title)
    if (section === undefined) return yield* lacking(`section "${title}"`)
    const names = section.table.columns.map(formatColumn)
    const unknown = [...Object.keys(wanted), ...without].find((column) => !names.includes(column))
    if (unknown !== undefined) return yield* lacking(`column "${unknown}" in "${title}"`)

    let { rows } = section.table
    for (const [column, cells] of Object.entries(wanted)) {
      const index = names.indexOf(column)
      rows = rows.filter((row) => cells.some((cell) => cell === row[index]))
      const absent = cells.find((cell) => !rows.some((row) => row[index] === cell))
      if (absent !== undefined) return yield* lacking(`row with "${absent}" as its "${column}" in "${title}"`)
    }
    const isShown = (_: unknown, index: number) => !without.some((column) => column === names[index])
    return {
      title,
      measured: section.measured,
      table: { columns: section.table.columns.filter(isShown), rows: rows.map((row) => row.filter(isShown)) },
      ...hasNotes && section.notes !== undefined ? { notes: section.notes } : {},
    }
  })
