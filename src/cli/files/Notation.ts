/**
 * Reads numbers and dates as people write them in many countries. Where a text has two meanings, a flag decides, or
 * another value of the same column that has only one.
 *
 * @module
 */
import { BigDecimal, DateTime, Option } from "effect"
import { ambiguous, type Mark, Unreadable } from "../../internal/spreadsheet.ts"
import { quoted } from "./Fault.ts"

/** What the user has said about a file. */
export interface Conventions {
  readonly decimal?: "point" | "comma" | undefined
  readonly dates?: "day-first" | "month-first" | undefined
  readonly timeZone?: DateTime.TimeZone | undefined
}

/** One of two ways to write something. A column must keep to one. */
class Habit<A extends string> {
  value: A | undefined
  witness: string
  private readonly flag: string

  constructor(flag: string, given: A | undefined) {
    this.flag = flag
    this.value = given
    this.witness = "the command"
  }

  /** Takes note of a text that can be read in only one way. */
  learn(value: A, text: string): A {
    if (this.value === undefined) [this.value, this.witness] = [value, quoted(text)]
    if (this.value === value) return value
    throw new Unreadable(
      `${quoted(text)} needs ${this.flag} ${value}, but ${this.witness} implies ${this.flag} ${this.value}. ` +
        "Pass the right one, and write all values alike",
    )
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Numbers.

const figure = /^([-−+]?)([\d.,'’ \u00A0\u2009\u202F]+)(e[-+]?\d+)?$/i

/** Groups of two digits are usual in India. */
const digitsWith = (mark: Mark, group: Mark): RegExp =>
  new RegExp(`^(?=.?\\d)(\\d*|[1-9]\\d{0,2}([${group}'’\\s])(?:\\d{2,3}\\2)*\\d{3})(?:[${mark}](\\d*))?$`)

const [withPoint, withComma] = [digitsWith(".", ","), digitsWith(",", ".")]

const plainDigits = (digits: string, pattern: RegExp): string | undefined => {
  const [, whole, , fraction] = pattern.exec(digits) ?? []
  return whole === undefined ? undefined : (whole.replace(/\D/g, "") || "0") + (fraction ? `.${fraction}` : "")
}

/** Whether a plain number keeps all digits of its whole part as a `number`. Fractions are rounded, as everywhere. */
export const fitsNumber = (text: string): boolean => {
  const number = Number(text)
  if (Math.abs(number) <= Number.MAX_SAFE_INTEGER || String(number) === text) return true
  return Number.isFinite(number) && (/e/i.test(text) || BigInt(text.replace(/\..*/, "")) === BigInt(number))
}

/** An exponent beyond this would only fill the memory with zeros. */
const maxExponent = 1000

/** A plain number as the digits of a `BigInt`, if it is whole. */
export const wholeDigits = (text: string): string => {
  if (/^-?\d+$/.test(text)) return text
  const found = Option.getOrUndefined(Option.map(BigDecimal.fromString(text), BigDecimal.normalize))
  const isWhole = found !== undefined && found.scale <= 0 && found.scale >= -maxExponent
  return isWhole ? found.value + "0".repeat(-found.scale) : text
}

/** The error for a number that does not fit. */
export const losesDigits = (text: string): Unreadable =>
  new Unreadable(
    `${quoted(text)} would become ${Number(text)}, as a number has only about 16 digits. ` +
      "Round it, or make the field a BigInt or a string",
  )

// ---------------------------------------------------------------------------------------------------------------------
// Dates.

const months = "january february march april may june july august september october november december".split(" ")

const days = [
  /^(?<year>\d{4})([-/.])(?<month>\d\d?)\2(?<day>\d\d?)/,
  /^(?<day>\d\d?)(?<either>\.) ?(?<month>\d\d?)\. ?(?<year>\d{4})/,
  /^(?<day>\d\d?)(?<either>[-/])(?<month>\d\d?)\2(?<year>\d{4})/,
  /^(?:[a-z]+, )?(?<day>\d\d?)[- ](?<month>[a-z]{3,})\.?[- ](?<year>\d{4})/i,
  /^(?:[a-z]+, )?(?<month>[a-z]{3,})\.? (?<day>\d\d?),? (?<year>\d{4})/i,
]

const clock =
  /^(?:(?:T|,?\s+)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?\s?([ap]m)?\s?(Z|UTC|GMT|[-+]\d\d(?::?\d\d)?)?)?$/i

/** A time on a day that every month has. */
const surelyIso = /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{3}Z$/

/** Whether a text is a time exactly as JavaScript writes it. `Date` alone would turn 30 February into March. */
const isIso = (text: string): boolean =>
  text.endsWith("Z") && (surelyIso.test(text) || new Date(text).toJSON() === text)

const two = (number: number | string): string => String(number).padStart(2, "0")

const hourOf = (hour: number, half: string | undefined): number =>
  half === undefined ? hour : hour > 12 ? NaN : hour % 12 + (half.toLowerCase() === "pm" ? 12 : 0)

const offsetOf = (zone: string): string =>
  /\d/.test(zone) ? `${zone.slice(0, 3)}:${zone.length > 3 ? zone.slice(-2) : "00"}` : "Z"

/** What the columns of a file share. One may raise a doubt about another, but never settles it. */
export interface Shared {
  readonly conventions: Conventions
  readonly notes: Array<string>
  /** Whether commas separate the cells, so that `1.234` is most likely a fraction. */
  readonly hasCommas: boolean
  /** Whether the first rows have had their chance to show otherwise. */
  isPrimed?: boolean
  /** A value that has a decimal comma, and one that was taken for a fraction without proof. */
  withComma?: string
  presumed?: string
}

/** The way in which one column writes numbers and dates. Its methods throw an `Unreadable` if they are in doubt. */
export class Notation {
  readonly conventions: Conventions
  private readonly mark: Habit<"point" | "comma">
  private readonly order: Habit<"day-first" | "month-first">
  private readonly shared: Shared
  private readonly path: ReadonlyArray<string>
  private readonly fields = new Map<string, Notation>()
  private readonly topics = new Set<string>()

  constructor(shared: Shared, path: ReadonlyArray<string> = []) {
    this.conventions = shared.conventions
    this.mark = new Habit("--decimal", this.conventions.decimal)
    this.order = new Habit("--dates", this.conventions.dates)
    this.shared = shared
    this.path = path
  }

  /** The notation of a field within. */
  at(name: string): Notation {
    let field = this.fields.get(name)
    if (field === undefined) this.fields.set(name, field = new Notation(this.shared, [...this.path, name]))
    return field
  }

  /** Notes the column's first guess on a topic. */
  assume(topic: string, guess: () => string): void {
    if (this.topics.has(topic)) return
    this.topics.add(topic)
    this.shared.notes.push(`In ${this.path.join(".") || "the rows"}, ${guess()}.`)
  }

  /** A number with a decimal point and no separators, if the text is one. */
  number(text: string, isWhole: boolean): string | undefined {
    if (/^-?\d+$/.test(text)) return text
    const [, sign, digits, exponent = ""] = figure.exec(text) ?? []
    if (digits === undefined) return undefined
    const read = { point: plainDigits(digits, withPoint), comma: plainDigits(digits, withComma) }
    const mark = read.point === read.comma
      ? "point"
      : ambiguous.test(digits)
      ? this.markOf(text, isWhole)
      : this.learn(read.point === undefined ? "comma" : "point", text)
    if (/^E\+(1[1-9]|[2-9]\d)$/.test(exponent)) {
      this.assume("exponent", () => `${quoted(text)} is taken as exact, but spreadsheets round long numbers like this`)
    }
    return read[mark] && (sign === "-" || sign === "−" ? "-" : "") + read[mark] + exponent
  }

  /** A time in UTC and ISO 8601, if the text is one. */
  time(text: string): string | undefined {
    if (isIso(text)) return text
    const date = days.values().map((pattern) => pattern.exec(text)).find((match) => match !== null)
    const time = date && clock.exec(text.slice(date[0].length))
    if (!date?.groups || !time) return undefined
    const [, hour, minute = "00", second = "00", fraction = "", half, zone] = time
    const wall = `${this.dayOf(date.groups, text)}T${two(hourOf(Number(hour ?? 0), half))}:${minute}:${second}.` +
      fraction.padEnd(3, "0").slice(0, 3)
    if (!isIso(`${wall}Z`)) return undefined
    if (/[1-9]/.test(fraction.slice(3))) this.assume("fraction", () => `${quoted(text)} is cut to whole milliseconds`)
    if (zone !== undefined) return new Date(wall + offsetOf(zone)).toJSON() ?? undefined
    return this.inZone(`${wall}Z`, text, hour !== undefined)
  }

  private learn(mark: "point" | "comma", text: string): "point" | "comma" {
    const { shared } = this
    this.mark.learn(mark, text)
    if (mark === "point") return mark
    shared.withComma = text
    if (shared.presumed === undefined) return mark
    throw new Unreadable(
      `${quoted(text)} has a decimal comma, so ${quoted(shared.presumed)} is ambiguous. Pass --decimal`,
    )
  }

  private markOf(text: string, isWhole: boolean): "point" | "comma" {
    const { conventions: { decimal }, mark, shared } = this
    if (decimal !== undefined) return decimal
    const looksFractional = shared.hasCommas && !isWhole && text.includes(".")
    if (looksFractional && mark.value === undefined && shared.isPrimed && shared.withComma === undefined) {
      mark.learn("point", shared.presumed = text)
      mark.witness = "the comma between cells"
    }
    const { value, witness } = mark
    if (value === "point" || (value === "comma" && !looksFractional)) {
      this.assume("mark", () => `${quoted(text)} is read with --decimal ${value}, as ${witness} implies`)
      return value
    }
    const [whole, part] = text.includes(",") ? ["point", "comma"] : ["comma", "point"]
    throw new Unreadable(
      `${quoted(text)} is ambiguous. Pass --decimal ${whole} if it means ${text.replace(/[.,]/, "")}, ` +
        `or --decimal ${part} if it means a thousandth of that`,
    )
  }

  private dayOf({ day, either, month = "", year }: Readonly<Record<string, string>>, text: string): string {
    const first = Number(day)
    const second = Number(month) || months.findIndex((name) => name.startsWith(month.toLowerCase())) + 1
    const isSwapped = either !== undefined && first !== second && Math.min(first, second) <= 12 &&
      this.orderOf(first, second, text, either) === "month-first"
    return isSwapped ? `${year}-${two(first)}-${two(second)}` : `${year}-${two(second)}-${two(first)}`
  }

  private orderOf(first: number, second: number, text: string, separator: string): "day-first" | "month-first" {
    const { conventions: { dates }, order: { value, witness } } = this
    if (separator === "." && dates === undefined) {
      if (first <= 12) this.assume("dots", () => `${quoted(text)} is read with --dates day-first, as its dots imply`)
      return "day-first"
    }
    if (first > 12 || second > 12) return this.order.learn(first > 12 ? "day-first" : "month-first", text)
    if (dates !== undefined) return dates
    if (value !== undefined) {
      this.assume("order", () => `${quoted(text)} is read with --dates ${value}, as ${witness} implies`)
      return value
    }
    const cure = "Pass --dates day-first or --dates month-first"
    throw new Unreadable(`${quoted(text)} is ambiguous, as the day or the month may come first. ${cure}`)
  }

  private inZone(wall: string, text: string, hasTime: boolean): string {
    const { timeZone } = this.conventions
    if (timeZone === undefined) {
      if (hasTime) {
        throw new Unreadable(`${quoted(text)} has no time zone. Pass --time-zone, such as UTC or Europe/Berlin`)
      }
      this.assume("zone", () => `${quoted(text)} is read as midnight in UTC. For another zone, pass --time-zone`)
      return wall
    }
    const disambiguation = hasTime ? "reject" : "compatible"
    const zoned = DateTime.makeZoned(wall, { timeZone, adjustForTimeZone: true, disambiguation })
    if (Option.isSome(zoned)) return DateTime.formatIso(zoned.value)
    throw new Unreadable(`${quoted(text)} is skipped or repeated when the clocks change. Add its offset, as in +01:00`)
  }
}

/** The error for a text that `Notation.time` does not know. */
export const notATime = (text: string): Unreadable =>
  new Unreadable(`${quoted(text)} is not a date. Write it as 2026-04-23 or 2026-04-23T14:30:00Z`)
