/**
 * Turns the options of a message or a timer into dates.
 *
 * @module
 */
import { DateTime, Duration, Formatter, Option, Predicate } from "effect"
import { checkOptions } from "../internal/options.ts"
import { throttleMs } from "./limits.ts"

/** When something is first due, by the date, and how often after that. */
export interface Dates {
  readonly dateMs: number
  readonly everyMs?: number
}

interface Given {
  readonly at?: unknown
  readonly after?: Duration.Input
  readonly every?: Duration.Input
}

const example = '{ after: "5 minutes" } or { at: date }'

const millisOf = (subject: string, option: string, input: Duration.Input): number => {
  const duration = Duration.fromInput(input)
  const ms = Option.isNone(duration) || Number.isNaN(input) ? NaN : Duration.toMillis(duration.value)
  if (Number.isFinite(ms) && (option !== "every" || ms > 0)) return ms
  throw new TypeError(
    `"${option}" of ${subject} is ${
      Formatter.format(input)
    }; use a positive duration, like "5 minutes", in weeks or smaller units`,
  )
}

const dateMsOf = (subject: string, at: unknown): number => {
  const ms = DateTime.isDateTime(at) ? DateTime.toEpochMillis(at) : at instanceof Date ? at.getTime() : at
  if (Predicate.isNumber(ms) && Number.isFinite(ms)) return ms
  throw new TypeError(
    `"at" of ${subject} is ${Formatter.format(at)}; use a Date, a DateTime, or milliseconds since 1970`,
  )
}

/** Throws if the options are invalid. The first date may have passed. */
export const datesOf = (subject: "a message" | "a timer", timing: unknown, todayMs: number): Dates => {
  if (!Predicate.isObject(timing) || Duration.isDuration(timing) || timing instanceof Date) {
    throw new TypeError(`${subject} is due at ${Formatter.format(timing)}; write ${example}`)
  }
  const forms = { at: "any", after: "any", ...subject === "a timer" && { every: "any" } } as const
  checkOptions<object>(subject, timing, forms, "all")
  const { after, at, every }: Given = timing
  const everyMs = every === undefined ? undefined : Math.max(millisOf(subject, "every", every), throttleMs)
  const waitMs = after === undefined ? everyMs : millisOf(subject, "after", after)
  const firstMs = at === undefined
    ? waitMs !== undefined && todayMs + waitMs
    : after === undefined && dateMsOf(subject, at)
  const orNone = subject === "a message" ? ". To send it now, pass no options" : ""
  if (firstMs === false) throw new TypeError(`${subject} needs one time; write ${example}${orNone}`)
  return { dateMs: Math.ceil(firstMs), ...everyMs !== undefined && { everyMs } }
}
