/**
 * A report as one HTML page that loads nothing. It has no scripts, and its styles and plots are inline. Its content
 * security policy enforces that.
 *
 * @module
 */
import { DateTime } from "effect"
import { range } from "effect/Array"
import { escapeHtml as escape } from "../../../internal/escape.ts"
import { invariant } from "../../../internal/invariant.ts"
import { marked, warningsOf } from "./marks.ts"
import * as Report from "./Report.ts"
import type { Axis, BenchReport, Plot, Section, Series, SuiteReport, SuiteResult, Table } from "./Report.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The colours of series. They are CSS variables, so the theme of the page sets them.

/** The colour of a series, as a CSS value. */
type Palette = (series: Series) => string

/** The number of variables: `--series-1` and so on. Further colours are shades of these. */
const variables = 8

const colorAt = (index: number): string => {
  const color = `var(--series-${index % variables + 1})`
  return index < variables ? color : `color-mix(in oklab, ${color}, var(--ink))`
}

const nameOf = ({ colorOf, name }: Series): string => colorOf ?? name

/** Gives each name one colour in all these plots: the first one that no other series beside it has. */
const paletteOf = (plots: ReadonlyArray<Plot>): Palette => {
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

// ---------------------------------------------------------------------------------------------------------------------
// Maps the values of a plot to places along an axis, from 0 to 1.

/** A label, or a figure. */
type Value = string | number

/** An axis that fits some values. */
interface Scale {
  /** The values that get a label. */
  readonly ticks: ReadonlyArray<Value>
  readonly place: (value: Value) => number
}

/** Each label lies in the middle of its own band. */
const categories = (values: ReadonlyArray<Value>): Scale => {
  const ticks = [...new Set(values.map(String))]
  return { ticks, place: (value) => (ticks.indexOf(String(value)) + 0.5) / ticks.length }
}

/** Includes zero, in about five steps of 1, 2 or 5 times a power of ten. */
const linear = (figures: ReadonlyArray<number>): Scale => {
  const [least, most] = [Math.min(0, ...figures), Math.max(0, ...figures)]
  const rough = (most - least || 1) / 6
  const power = 10 ** Math.floor(Math.log10(rough))
  const step = power * ([1, 2, 5].find((factor) => factor * power >= rough) ?? 10)
  const first = Math.floor(least / step)
  const last = Math.max(first + 1, Math.ceil(most / step))
  return {
    ticks: range(first, last).map((steps) => steps * step),
    place: (value) => (Number(value) / step - first) / (last - first),
  }
}

/** Runs from one whole power to another. A figure that is not positive lies at the start. */
const logarithmic = (figures: ReadonlyArray<number>, base: number, log: (figure: number) => number): Scale => {
  const powers = figures.filter((figure) => figure > 0).map(log)
  const first = powers.length === 0 ? 0 : Math.floor(Math.min(...powers))
  const last = Math.max(first + 1, Math.ceil(Math.max(...powers)))
  return {
    ticks: range(first, last).map((power) => base ** power),
    place: (value) => Number(value) > 0 ? (log(Number(value)) - first) / (last - first) : 0,
  }
}

export const scaleOf = ({ scale }: Axis, values: ReadonlyArray<Value>): Scale => {
  switch (scale) {
    case "category":
      return categories(values)
    case "linear":
      return linear(values.map(Number))
    case "log2":
      return logarithmic(values.map(Number), 2, Math.log2)
    case "log10":
      return logarithmic(values.map(Number), 10, Math.log10)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Plots as SVG text.

const width = 860
const area = { left: 56, right: width - 24, top: 36, bottom: 320 }

/** About how wide a character is. Only the browser knows exactly. */
const characterWidth = 6.6

/** A label that has to slant is cut to this many characters. It keeps its mark, and the table has all of it. */
const maxLabelLength = 24

type Attributes = Record<string, string | number>

const svgElement = (tag: string, attributes: Attributes, content = ""): string => {
  const written = Object.entries(attributes)
    .map(([name, value]) => `${name}="${typeof value === "number" ? Number(value.toFixed(1)) : value}"`)
  return `<${tag} ${written.join(" ")}>${content}</${tag}>`
}

const text = (x: number, y: number, words: string, attributes: Attributes = {}): string =>
  svgElement("text", { x, y, fill: "var(--faint)", "text-anchor": "middle", ...attributes }, escape(words))

/** A figure is made short enough for an axis: 1,200 becomes 1.2K. */
const labelOf = (value: Value): string =>
  typeof value === "string"
    ? value
    : value.toLocaleString("en-US", { notation: "compact", maximumSignificantDigits: 3 })

const shortened = (label: string): string => {
  const characters = Array.from(label)
  const end = `…${/ \[\w{1,9}\]$/.exec(label)?.[0] ?? ""}`
  return characters.length > maxLabelLength ? characters.slice(0, maxLabelLength - end.length).join("") + end : label
}

/** Where the values of a plot lie in the picture. */
interface Frame {
  readonly x: (value: Value) => number
  readonly y: (value: Value) => number
  /** The width that each label of the x-axis has. */
  readonly band: number
}

const tooltip = ({ name }: Series, { x, y }: Series["points"][number]): string =>
  `<title>${escape(`${name}, ${labelOf(x)}: ${Report.formatNumber(y)}`)}</title>`

/** The bars of a category stand side by side, without gaps for the series that lack it. */
const bars = ({ series: all }: Plot, { band, x, y }: Frame, colorOf: Palette): ReadonlyArray<string> => {
  const pitch = Math.min(48, 0.85 * band / all.length)
  return all.flatMap((series) =>
    series.points.flatMap((point) => {
      const group = all.filter(({ points }) => points.some((other) => other.x === point.x))
      const middle = x(point.x) + (group.indexOf(series) - (group.length - 1) / 2) * pitch
      const top = Math.min(y(point.y), y(0))
      const bar = { x: middle - 0.45 * pitch, y: top, width: 0.9 * pitch, height: Math.abs(y(0) - y(point.y)), rx: 2 }
      const figure = Report.formatNumber(point.y)
      return [
        svgElement("rect", { ...bar, fill: colorOf(series) }, tooltip(series, point)),
        ...figure.length * characterWidth <= pitch ? [text(middle, top - 5, figure)] : [],
      ]
    })
  )
}

const lines = ({ series: all }: Plot, { x, y }: Frame, colorOf: Palette): ReadonlyArray<string> =>
  all.flatMap((series) => {
    const color = colorOf(series)
    const points = series.points.map((point) => `${x(point.x).toFixed(1)},${y(point.y).toFixed(1)}`).join(" ")
    return [
      svgElement("polyline", { points, fill: "none", stroke: color, "stroke-width": 2 }),
      ...series.points.map((point) =>
        svgElement("circle", { cx: x(point.x), cy: y(point.y), r: 4, fill: color }, tooltip(series, point))
      ),
    ]
  })

/** The plot as one `<svg>` element. It scales with its container. */
export const plotSvg = (plot: Plot, colorOf: Palette = paletteOf([plot])): string => {
  const points = plot.series.flatMap(({ points }) => points)
  const across = scaleOf(plot.x, points.map(({ x }) => x))
  const up = scaleOf(plot.y, points.map(({ y }) => y))
  const frame: Frame = {
    x: (value) => area.left + across.place(value) * (area.right - area.left),
    y: (value) => area.bottom - up.place(value) * (area.bottom - area.top),
    band: (area.right - area.left) / across.ticks.length,
  }
  const slants = across.ticks.some((tick) => labelOf(tick).length * characterWidth > frame.band)
  const height = area.bottom + (slants ? 150 : 52)
  const parts = [
    text(8, 16, plot.y.label, { "text-anchor": "start" }),
    text((area.left + area.right) / 2, height - 8, plot.x.label),
    ...up.ticks.flatMap((tick) => {
      const y = frame.y(tick)
      const rule = svgElement("line", { x1: area.left, x2: area.right, y1: y, y2: y, stroke: "var(--rule)" })
      return [rule, text(area.left - 8, y + 4, labelOf(tick), { "text-anchor": "end" })]
    }),
    ...across.ticks.map((tick) => {
      const [x, y] = [Math.round(frame.x(tick)), area.bottom + 18]
      return slants
        ? text(x, y, shortened(labelOf(tick)), { "text-anchor": "end", transform: `rotate(-45 ${x} ${y})` })
        : text(x, y, labelOf(tick))
    }),
    ...(plot.kind === "bars" ? bars : lines)(plot, frame, colorOf),
  ]
  return svgElement("svg", { viewBox: `0 0 ${width} ${height}` }, parts.join("\n"))
}

/**
 * The style of the page. People with common kinds of colour blindness can distinguish the colours of the series (after
 * Okabe and Ito, "Color Universal Design", 2008). In dark mode, these are lighter.
 *
 * CSS for light and dark mode.
 */
export const style: string = `
:root {
  --paper: #fdfdfc; --card: #ffffff; --ink: #1d2329; --faint: #66707a; --rule: #e3e6e8; --accent: #0a66b0; --alarm: #b3261e;
  --series-1: #0072b2; --series-2: #e08a00; --series-3: #009e73; --series-4: #b4558d; --series-5: #4aa8de; --series-6: #c44e00;
  --series-7: #5d4a9c; --series-8: #6b7280;
}
@media (prefers-color-scheme: dark) {
  :root {
    --paper: #14171a; --card: #1b1f23; --ink: #e6e9ec; --faint: #98a2ac; --rule: #31373d; --accent: #6db8f2; --alarm: #ff8a80;
    --series-1: #4ba6e3; --series-2: #f0ab3c; --series-3: #3fc79d; --series-4: #dd8fbb; --series-5: #8fd0f5; --series-6: #f08a52;
    --series-7: #ab9be8; --series-8: #b4bcc6;
  }
}
* { box-sizing: border-box }
body {
  margin: 0 auto; padding: 2.5rem 1.25rem 5rem; max-width: 58rem;
  background: var(--paper); color: var(--ink); font: 16px/1.55 system-ui, sans-serif;
}
h1 { margin: 0; font-size: 1.9rem; letter-spacing: -0.02em }
h2 { margin: 3.5rem 0 0.5rem; font-size: 1.45rem; letter-spacing: -0.01em }
h2 small { font-size: 0.85rem; font-weight: 400; color: var(--faint); letter-spacing: 0 }
h3 { margin: 2.25rem 0 0.25rem; font-size: 1.1rem }
p { margin: 0.35rem 0 0.75rem }
.measured { color: var(--faint); font-size: 0.92rem }
nav { display: flex; flex-wrap: wrap; gap: 0.4rem 1.25rem; margin-top: 1rem; padding: 0.6rem 0; border-block: 1px solid var(--rule) }
a { color: var(--accent); text-decoration: none }
a:hover { text-decoration: underline }
figure { margin: 1rem 0; overflow-x: auto; padding: 1rem 1.1rem 0.5rem; background: var(--card); border: 1px solid var(--rule); border-radius: 10px }
figcaption { margin-bottom: 0.75rem; font-weight: 600 }
.legend { display: flex; flex-wrap: wrap; gap: 0.25rem 1.25rem; margin: 0 0 0.25rem; font-size: 0.85rem }
.legend span::before {
  content: ""; display: inline-block; width: 0.75em; height: 0.75em; margin-right: 0.5em; border-radius: 3px; background: var(--series);
}
svg { display: block; width: 100%; min-width: 34rem; height: auto; font-size: 12px }
.wide { overflow-x: auto }
table { border-collapse: collapse; min-width: 100%; font-size: 0.92rem }
th, td { padding: 0.4rem 0.5rem; border-bottom: 1px solid var(--rule); text-align: left }
th { color: var(--faint); font-weight: 600; vertical-align: bottom }
.figure { text-align: right; font-variant-numeric: tabular-nums }
td { white-space: nowrap }
code { font-size: 0.92em }
ul { padding-left: 1.2rem; color: var(--faint); font-size: 0.92rem; overflow-wrap: anywhere }
.failed { padding: 1rem; overflow-x: auto; color: var(--alarm); border: 1px solid var(--alarm); border-radius: 10px }
`

// ---------------------------------------------------------------------------------------------------------------------
// The page.

/** Turns a text that may have markup into HTML. */
export type Prose = (text: string) => string

/** Escapes a text, and shows the parts between backticks as code. */
export const withCode: Prose = (text) => escape(text).replace(/`([^`]+)`/g, "<code>$1</code>")

const element = (tag: string, ...children: ReadonlyArray<string>): string => `<${tag}>${children.join("\n")}</${tag}>`

const tableHtml = (table: Table, prose: Prose): string => {
  const numeric = Report.isNumeric(table)
  const cell = (tag: "td" | "th") => (text: string, index: number) =>
    `<${tag}${numeric[index] === true ? ' class="figure"' : ""}>${prose(text)}</${tag}>`
  const head = table.columns.map(Report.formatColumn).map(cell("th"))
  const rows = Report.formatRows(table).map((row) => element("tr", ...row.map(cell("td"))))
  const whole = element("table", element("thead", element("tr", ...head)), element("tbody", ...rows))
  return `<div class="wide">${whole}</div>`
}

/** The legend is not part of the plot, because only the browser knows the width of a text. */
const legendHtml = ({ series }: Plot, colorOf: Palette): string => {
  const names = series.map((one) => `<span style="--series: ${colorOf(one)}">${escape(one.name)}</span>`)
  return series.length < 2 ? "" : `<p class="legend">${names.join("\n")}</p>`
}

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

const reportHtml = (prose: Prose, { notes, safety = [], sections }: SuiteReport): string => {
  const colorOf = paletteOf(sections.flatMap(({ plots = [] }) => plots))
  return [
    ...warningsOf(safety).map((warning) => `<p class="failed">${escape(warning)}</p>`),
    ...sections.map((section) => marked(section, safety)).map(sectionHtml(prose, colorOf)),
    notesHtml(prose, notes),
  ].join("\n")
}

const suiteHtml = (prose: Prose) => (result: SuiteResult): string =>
  `<article id="${escape(result.name)}">
<h2>${escape(result.title)} <small>${escape(result.name)}, ${Report.formatElapsed(result.elapsedMs)}</small></h2>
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
${escape(Report.formatMachine(report.machine))}</p>
${element("nav", ...report.suites.map(({ name, title }) => `<a href="#${escape(name)}">${escape(title)}</a>`))}
</header>
<main>
${report.suites.map(suiteHtml(prose)).join("\n")}
</main>
</body>
</html>
`
