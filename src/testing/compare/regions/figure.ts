/**
 * Reads a round trip from a cell, as people write it in many countries.
 *
 * @module
 */
import { Result } from "effect"

/** A decimal mark. */
export type Mark = "." | ","

const blank = /^([-–—x×.]*|n\/?a|#n\/a)$/i
const figure = /^'?([-−+]?)\s*(\d+[.,]?\d*|[.,]\d+)(e[-+]?\d+)?\s*(?:ms|msec|milliseconds)?$/i

/** A mark before exactly three digits may separate thousands. */
const ambiguous = /^[1-9]\d{0,2}[.,]\d{3}$/

/** Longer than any round trip on Earth, so probably in another unit. */
const mostMs = 10_000

/** Shorter than the simulation can measure. */
const leastMs = 0.002

/** Whether a cell says that it has no figure. */
export const isBlank = (text: string): boolean => blank.test(text)

/** Whether a cell looks like a figure. */
export const isFigure = (text: string): boolean => figure.test(text)

/** The decimal mark that a cell shows beyond doubt. */
export const markIn = (text: string): Mark | undefined => {
  const digits = figure.exec(text)?.[2]
  if (digits === undefined || ambiguous.test(digits)) return undefined
  return digits.includes(",") ? "," : digits.includes(".") ? "." : undefined
}

/** The milliseconds in a cell, or its fault with the cure. `mark` is the decimal mark of the table, if that is known. */
export const readFigure = (text: string, mark: Mark | undefined): Result.Result<number, string> => {
  const [, sign, digits, exponent = ""] = figure.exec(text) ?? []
  if (digits === undefined) {
    return Result.fail(`"${text}" is not a number. Write milliseconds, such as 80.5, 1200 or 80 ms`)
  }
  if (ambiguous.test(digits) && (mark === undefined || !digits.includes(mark))) {
    const whole = digits.replace(/[.,]/, "")
    return Result.fail(`"${text}" may mean ${whole} ms or a thousandth of that. Write ${whole} or ${digits}0`)
  }
  const ms = Number(digits.replace(",", ".") + exponent)
  if (ms > 0 && (sign === "-" || sign === "−")) return Result.fail(`"${text}" is negative. Write the round trip in ms`)
  if (ms > mostMs) return Result.fail(`"${text}" is over ${mostMs / 1000} seconds. Write the round trip in ms`)
  if (ms > 0 && ms < leastMs) return Result.fail(`"${text}" is under ${leastMs} ms. Write the round trip in ms`)
  return Result.succeed(ms)
}
