/**
 * A report as one HTML page that loads nothing. It has no scripts, and its styles and plots are inline. Its content security
 * policy enforces that.
 *
 * @module
 */
import { DateTime } from "effect"
import { escape } from "./escape.ts"
import { formatCell, formatColumn, formatElapsed, isNumeric } from "./figure.ts"
import { describe } from "./Machine.ts"
import { type Palette, paletteOf } from "./palette.ts"
import { plotSvg } from "./plot.ts"
import type { BenchReport, Plot, Section, SuiteReport, SuiteResult, Table } from "./Report.ts"
import { style } from "./style.ts"

/** Turns a text that may have markup into HTML. */
export type Prose = (text: string) => string

/** Escapes a text, and shows the parts between backticks as code. */
export const withCode: Prose = (text) => escape(text).replace(/`([^`]+)`/g, "<code>$1</code>")

const element = (tag: string, ...children: ReadonlyArray<string>): string => `<${tag}>${children.join("\n")}</${tag}>`

const tableHtml = (table: Table, prose: Prose): string => {
  const numeric = isNumeric(table)
  const cell = (tag: "td" | "th") => (text: string, index: number) =>
    `<${tag}${numeric[index] === true ? ' class="figure"' : ""}>${prose(text)}</${tag}>`
  const head = table.columns.map(formatColumn).map(cell("th"))
  const rows = table.rows.map((row) =>
    element("tr", ...table.columns.map((column, index) => formatCell(row[index] ?? null, column)).map(cell("td")))
  )
  return `<div class="wide">${
    element("table", element("thead", element("tr", ...head)), element("tbody", ...rows))
  }</div>`
}

/** The legend is not part of the plot, because only the browser knows the width of a text. */
const legendHtml = ({ series }: Plot, colorOf: Palette): string =>
  series.length < 2
    ? ""
    : `<p class="legend">${
      series.map((one) => `<span style="--series: ${colorOf(one)}">${escape(one.name)}</span>`).join("\n")
    }</p>`

const plotHtml = (plot: Plot, colorOf: Palette): string =>
  `<figure role="img" aria-label="${escape(plot.title)}">
<figcaption>${escape(plot.title)}</figcaption>
${legendHtml(plot, colorOf)}
${plotSvg(plot, colorOf)}
</figure>`

const notesHtml = (prose: Prose, notes: ReadonlyArray<string> = []): string =>
  notes.length === 0 ? "" : element("ul", ...notes.map((note) => element("li", prose(note))))

const sectionHtml = (prose: Prose, colorOf: Palette) => (section: Section): string =>
  element(
    "section",
    element("h3", escape(section.title)),
    `<p class="measured">${prose(section.measured)}</p>`,
    ...(section.plots ?? []).map((plot) => plotHtml(plot, colorOf)),
    tableHtml(section.table, prose),
    notesHtml(prose, section.notes),
  )

const reportHtml = (prose: Prose, { notes, sections }: SuiteReport): string => {
  const colorOf = paletteOf(sections.flatMap(({ plots = [] }) => plots))
  return [...sections.map(sectionHtml(prose, colorOf)), notesHtml(prose, notes)].join("\n")
}

const suiteHtml = (prose: Prose) => (result: SuiteResult): string =>
  `<article id="${escape(result.name)}">
<h2>${escape(result.title)} <small>${escape(result.name)}, ${formatElapsed(result.elapsedMs)}</small></h2>
<p>${escape(result.description)}</p>
${result._tag === "Failed" ? `<pre class="failed">${escape(result.cause)}</pre>` : reportHtml(prose, result.report)}
</article>`

/** The whole page. By default, its texts have no markup. */
export const html = (report: BenchReport, prose: Prose = escape): string =>
  `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Synod bench</title>
<style>${style}</style>
</head>
<body>
<header>
<h1>Synod bench</h1>
<p class="measured">${DateTime.formatIso(report.startedAt)}${report.quick ? ", quick run" : ""}<br>
${escape(describe(report.machine))}</p>
${
    element(
      "nav",
      ...report.suites.map((suite) => `<a href="#${escape(suite.name)}">${escape(suite.title)}</a>`),
    )
  }
</header>
<main>
${report.suites.map(suiteHtml(prose)).join("\n")}
</main>
</body>
</html>
`
