/**
 * Plots as SVG text.
 *
 * @module
 */
import { escape } from "./escape.ts"
import { formatNumber } from "./figure.ts"
import { type Palette, paletteOf } from "./palette.ts"
import type { Plot, Series } from "./Report.ts"
import { scaleOf, type Value } from "./scale.ts"

const width = 860
const area = { left: 56, right: width - 24, top: 36, bottom: 320 }

/** About how wide a character is. Only the browser knows exactly. */
const characterWidth = 6.6

/** A label that has to slant is cut after this many characters. The table has all of it. */
const longestLabel = 24

type Attributes = Record<string, string | number>

const element = (tag: string, attributes: Attributes, content = ""): string => {
  const written = Object.entries(attributes)
    .map(([name, value]) => `${name}="${typeof value === "number" ? Number(value.toFixed(1)) : value}"`)
  return `<${tag} ${written.join(" ")}>${content}</${tag}>`
}

const text = (x: number, y: number, words: string, attributes: Attributes = {}): string =>
  element("text", { x, y, fill: "var(--faint)", "text-anchor": "middle", ...attributes }, escape(words))

/** A figure is made short enough for an axis: 1,200 becomes 1.2K. */
const labelOf = (value: Value): string =>
  typeof value === "string"
    ? value
    : value.toLocaleString("en-US", { notation: "compact", maximumSignificantDigits: 3 })

const shortened = (label: string): string => {
  const characters = Array.from(label)
  return characters.length > longestLabel ? `${characters.slice(0, longestLabel - 1).join("")}…` : label
}

/** Where the values of a plot lie in the picture. */
interface Frame {
  readonly x: (value: Value) => number
  readonly y: (value: Value) => number
  /** The width that each label of the x-axis has. */
  readonly band: number
}

const tooltip = ({ name }: Series, { x, y }: Series["points"][number]): string =>
  `<title>${escape(`${name}, ${labelOf(x)}: ${formatNumber(y)}`)}</title>`

/** The bars of a category stand side by side, without gaps for the series that lack it. */
const bars = ({ series: all }: Plot, { band, x, y }: Frame, colorOf: Palette): ReadonlyArray<string> => {
  const pitch = Math.min(48, 0.85 * band / all.length)
  return all.flatMap((series) =>
    series.points.flatMap((point) => {
      const group = all.filter(({ points }) => points.some((other) => other.x === point.x))
      const middle = x(point.x) + (group.indexOf(series) - (group.length - 1) / 2) * pitch
      const top = Math.min(y(point.y), y(0))
      const bar = { x: middle - 0.45 * pitch, y: top, width: 0.9 * pitch, height: Math.abs(y(0) - y(point.y)), rx: 2 }
      const figure = formatNumber(point.y)
      return [
        element("rect", { ...bar, fill: colorOf(series) }, tooltip(series, point)),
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
      element("polyline", { points, fill: "none", stroke: color, "stroke-width": 2 }),
      ...series.points.map((point) =>
        element("circle", { cx: x(point.x), cy: y(point.y), r: 4, fill: color }, tooltip(series, point))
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
    ...up.ticks.flatMap((tick) => [
      element("line", { x1: area.left, x2: area.right, y1: frame.y(tick), y2: frame.y(tick), stroke: "var(--rule)" }),
      text(area.left - 8, frame.y(tick) + 4, labelOf(tick), { "text-anchor": "end" }),
    ]),
    ...across.ticks.map((tick) => {
      const [x, y] = [Math.round(frame.x(tick)), area.bottom + 18]
      return slants
        ? text(x, y, shortened(labelOf(tick)), { "text-anchor": "end", transform: `rotate(-45 ${x} ${y})` })
        : text(x, y, labelOf(tick))
    }),
    ...(plot.kind === "bars" ? bars : lines)(plot, frame, colorOf),
  ]
  return element("svg", { viewBox: `0 0 ${width} ${height}` }, parts.join("\n"))
}
