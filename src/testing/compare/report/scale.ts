/**
 * Maps the values of a plot to places along an axis, from 0 to 1.
 *
 * @module
 */
import type { Axis } from "./Report.ts"

/** A label, or a figure. */
export type Value = string | number

/** An axis that fits some values. */
export interface Scale {
  /** The values that get a label. */
  readonly ticks: ReadonlyArray<Value>
  readonly place: (value: Value) => number
}

const range = (first: number, last: number): ReadonlyArray<number> =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index)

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

/** The scale of an axis with these values. */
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
