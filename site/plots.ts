/**
 * Writes a page for each suite of `plotted.ts` to the directory that its argument names. The bench's own renderer draws them.
 * `bench/recorded` keeps only tables, so each plot is made from the columns of one.
 *
 * It is a program of its own, because it needs the project's `deno.json` and not that of the site.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { excerptOf } from "../bench/page/excerpt.ts"
import { html, withCode } from "../src/testing/compare/report/html.ts"
import * as Report from "../src/testing/compare/report/Report.ts"
import { type Plotted, plotted } from "./plotted.ts"

type Row = ReadonlyArray<Report.Cell>

const plotOf = ({ columns, rows }: Report.Table, { by, title, x }: Plotted, y: string): Report.Plot => {
  const cellOf = (row: Row, column: string): Report.Cell => {
    const cell = row[columns.map(Report.formatColumn).indexOf(column)]
    if (cell === undefined) throw new Error(`"${title}" has no column "${column}": correct site/plotted.ts`)
    return cell
  }
  const labelOf = (row: Row, column: string): string => Report.formatCell(cellOf(row, column), { title: column })
  const pointsOf = (row: Row): Report.Series["points"] => {
    const figure = cellOf(row, y)
    return typeof figure === "number" ? [{ x: labelOf(row, x), y: figure }] : []
  }
  const groups = Map.groupBy(rows, (row) => labelOf(row, by))
  return {
    kind: "bars",
    title: `${y}, by ${x}`,
    x: { label: x, scale: "category" },
    y: { label: y, scale: "linear" },
    series: Array.from(groups, ([name, own]) => ({ name: `${by}: ${name}`, points: own.flatMap(pointsOf) })),
  }
}

/** A phone shows only the left part of a plot, which can look like all of it. */
const scrollHint =
  `@media (max-width: 38rem) { figcaption::after { content: " (scroll sideways for more)"; font-weight: 400 } }`

const pageOf = (suite: string, tables: ReadonlyArray<Plotted>): string => {
  const run = Schema.decodeSync(Report.BenchReportJson)(readFileSync(`bench/recorded/${suite}.json`, "utf8"))
  const [result] = run.suites
  if (result?._tag !== "Completed") throw new Error(`bench/recorded has no results of "${suite}"`)
  const sections = tables.map((table) => {
    const section = Effect.runSync(excerptOf(result, table))
    return { ...section, plots: table.ys.map((y) => plotOf(section.table, table, y)) }
  })
  const at = run.commit === undefined ? "" : ` at commit ${run.commit}`
  const notes = [...result.report.notes ?? [], `Measured by \`deno task bench ${suite}\`${at}.`]
  return html({ ...run, suites: [{ ...result, report: { sections, notes } }] }, withCode)
    .replace("</style>", `${scrollHint}</style>`)
    .replace("<nav>", `<nav><a href="../docs/benchmarks.html">← Benchmarks</a>`)
}

const [directory = "."] = Deno.args
mkdirSync(directory, { recursive: true })
for (const [suite, tables] of Object.entries(plotted)) {
  writeFileSync(`${directory}/${suite}.html`, pageOf(suite, tables))
}
