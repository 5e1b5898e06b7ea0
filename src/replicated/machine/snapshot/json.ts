/**
 * Reads and writes JSON in pieces, so that no text is as long as the whole.
 *
 * @module
 */
import { Array as Arr, Iterable, type Schema } from "effect"
import { cut } from "../../../internal/cut.ts"
import { knobs } from "../../../internal/knobs.ts"
import { isArray } from "../../../model/Json.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { isObject } from "../../../model/storable/freeze.ts"
import { setField } from "../stored/Stored.ts"
import type { Work } from "./Work.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Reading.

/** Returns the same value as `JSON.parse` of the joined parts. There must be no white space between the tokens. */
export const read = (parts: Iterable<string>, window: number = knobs.windowLength): Work<unknown> =>
  new Reader(parts[Symbol.iterator](), window).whole()

const quote = 0x22
const comma = 0x2c
const bracket = 0x5b
const backslash = 0x5c
const closingBracket = 0x5d
const brace = 0x7b
const closingBrace = 0x7d

/** Most strings are shorter. For them, a loop ends sooner than `indexOf` starts. */
const shortLength = 64

/** The index of the quote that ends the string that starts at `from`; -1 if the text ends before it. */
const endOfString = (text: string, from: number): number => {
  let at = from + 1
  for (; at < from + shortLength; at++) {
    const unit = text.charCodeAt(at)
    if (unit === quote) return at
    if (unit === backslash) at++
  }
  for (let end = text.indexOf('"', at); end !== -1; end = text.indexOf('"', end + 1)) {
    let first = end
    while (first > at && text.charCodeAt(first - 1) === backslash) first--
    if ((end - first) % 2 === 0) return end
  }
  return -1
}

/** The index after the value that starts at `from`; `undefined` if the text ends too early to know it. */
const endOfValue = (text: string, from: number): number | undefined => {
  let depth = 0
  for (let at = from; at < text.length; at++) {
    const unit = text.charCodeAt(at)
    if (unit === quote) {
      at = endOfString(text, at)
      if (at === -1) return undefined
      if (depth === 0) return at + 1
    } else if (unit === bracket || unit === brace) {
      depth++
    } else if (unit === closingBracket || unit === closingBrace) {
      // At depth 0, this bracket ends the list or object around a number.
      if (depth === 0) return at
      if (--depth === 0) return at + 1
    } else if (unit === comma && depth === 0) {
      return at
    }
  }
  return undefined
}

/** The index after the last complete value of the list that continues at `from`; `from` if no value is complete. */
const endOfValues = (text: string, from: number): number => {
  let end = from
  for (let next: number | undefined = endOfValue(text, from); next !== undefined; next = endOfValue(text, next + 1)) {
    end = next
    if (text.charCodeAt(next) !== comma) break
  }
  return end
}

class Reader {
  private readonly parts: Iterator<string>
  private readonly window: number
  private hasAllParts = false
  /** The text taken from the parts so far, and the start of its unread rest. */
  private text = ""
  private at = 0

  constructor(parts: Iterator<string>, window: number) {
    this.parts = parts
    this.window = window
  }

  *whole(): Work<unknown> {
    this.look(this.window + 1)
    return this.hasAllParts ? JSON.parse(this.text) : yield* this.value()
  }

  private *value(): Work<unknown> {
    for (let ahead = this.window / 4;; ahead *= 2) {
      this.look(ahead)
      const end = endOfValue(this.text, this.at) ?? (this.hasAllParts ? this.text.length : undefined)
      if (end !== undefined) return yield* this.parse(this.take(end))
      const first = this.text.charCodeAt(this.at)
      if (first === bracket) return yield* this.array()
      if (first === brace) return yield* this.object()
    }
  }

  private *parse(text: string): Work<unknown> {
    yield text.length
    return JSON.parse(text)
  }

  private *array(): Work<ReadonlyArray<unknown>> {
    const items: Array<unknown> = []
    let isGuessing = true
    do {
      this.skip()
      this.look(this.window / 4)
      const from = this.at
      const guessed: ReadonlyArray<unknown> | undefined = isGuessing ? this.guess() : undefined
      isGuessing = guessed !== undefined
      if (guessed !== undefined) {
        for (const item of guessed) items.push(item)
        yield this.at - from
        continue
      }
      const end = endOfValues(this.text, this.at)
      if (end === this.at) {
        items.push(yield* this.value())
      } else {
        const text = this.take(end)
        for (const item of JSON.parse(`[${text}]`)) items.push(item)
        yield text.length
      }
    } while (this.isListGoingOn())
    return items
  }

  /**
   * Takes the items of a list up to the last place that looks like the border of two objects. That saves a search, which takes
   * as long as parsing. The text before any other place is not a list, and then it takes nothing.
   */
  private guess(): ReadonlyArray<unknown> | undefined {
    const end = this.text.lastIndexOf("},{") + 1
    if (end <= this.at) return undefined
    try {
      const items = JSON.parse(`[${this.text.slice(this.at, end)}]`)
      this.at = end
      return items
    } catch (error) {
      if (error instanceof SyntaxError) return undefined
      throw error
    }
  }

  private *object(): Work<object> {
    const object: { [name: string]: unknown } = {}
    do {
      this.skip()
      const name = String(yield* this.value())
      this.skip()
      setField(object, name, yield* this.value())
    } while (this.isListGoingOn())
    return object
  }

  /** Whether the list continues. Stays at a comma, and skips a closing bracket. */
  private isListGoingOn(): boolean {
    this.look(1)
    if (this.text.charCodeAt(this.at) === comma) return true
    this.skip()
    return false
  }

  /** Skips one punctuation character. */
  private skip(): void {
    this.look(1)
    this.at++
  }

  private take(end: number): string {
    const text = this.text.slice(this.at, end)
    this.at = end
    return text
  }

  /** Makes sure that at least `minLength` characters are at hand, or all that remain. */
  private look(minLength: number): void {
    let ahead = this.text.length - this.at
    if (ahead >= minLength || this.hasAllParts) return
    const texts = [this.text.slice(this.at)]
    // Takes more than necessary, so that the rest is rarely copied.
    while (ahead < Math.max(minLength, this.window)) {
      const next = this.parts.next()
      if (next.done === true) {
        this.hasAllParts = true
        break
      }
      texts.push(next.value)
      ahead += next.value.length
    }
    this.text = texts.join("")
    this.at = 0
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Writing.

/** Objects are split down to this level, which is the level of the lists and records in a service's state. */
const levels = 4

/** A value whose JSON is made only when it is written. */
export class LazyJson {
  readonly pieces: () => Iterable<string>

  constructor(pieces: () => Iterable<string>) {
    this.pieces = pieces
  }

  toJSON(): unknown {
    return JSON.parse(Array.from(this.pieces()).join(""))
  }
}

/**
 * Writes JSON in pieces that end between tokens. The joined pieces equal the result of `JSON.stringify`. With a `depth` of
 * `Infinity` it looks at every item, and so finds all lazy values.
 */
export function* piecesOf(json: unknown, depth: number = levels): Generator<string> {
  if (json instanceof LazyJson) yield* json.pieces()
  else if (Array.isArray(json) && json.length > knobs.itemsAtOnce && depth < Infinity) {
    yield* listed("[", chunksOf(json), "]")
  } else if (depth > 0 && Array.isArray(json)) yield* listed("[", json.map((item) => piecesOf(item, depth - 1)), "]")
  else if (depth > 0 && isObject(json)) yield* listed("{", membersOf(json, (value) => piecesOf(value, depth - 1)), "}")
  else yield JSON.stringify(json ?? null)
}

/**
 * Writes any JSON in pieces that each take about as long as a text of this length, wherever its long parts are. The joined pieces
 * equal the result of `JSON.stringify`.
 */
export function* stepsOf(json: Schema.Json, length: number): Generator<string> {
  const isLong = JsonLength.leftAfter(json, length) < 0
  if (isLong && typeof json === "string") yield* stepsOfText(json, length)
  else if (!isLong || typeof json !== "object" || json === null) yield JSON.stringify(json)
  else if (isArray(json)) yield* listed("[", runsOf(json, length), "]")
  else yield* listed("{", membersOf(json, (value) => stepsOf(value, length)), "}")
}

function* stepsOfText(text: string, length: number): Generator<string> {
  yield '"'
  for (const part of cut([text], length)) yield JSON.stringify(part).slice(1, -1)
  yield '"'
}

/** Short items are written many at a time. */
function* runsOf(items: ReadonlyArray<Schema.Json>, length: number): Generator<Iterable<string>> {
  for (let from = 0, to = 0; from < items.length; from = to) {
    for (let left = length; to < items.length && (left = JsonLength.leftAfter(items[to], left)) >= 0;) to++
    yield to > from ? [itemsOf(items.slice(from, to))] : stepsOf(Arr.getUnsafe(items, to++), length)
  }
}

function* membersOf<A>(
  object: { readonly [name: string]: A | undefined },
  write: (value: A) => Iterable<string>,
): Generator<Iterable<string>> {
  for (const name of Object.keys(object)) {
    const value = object[name]
    // JSON omits undefined properties.
    if (value !== undefined) yield Iterable.appendAll([`${JSON.stringify(name)}:`], write(value))
  }
}

/** Writes the pieces of several values between brackets, with commas. */
export function* listed(open: string, parts: Iterable<Iterable<string>>, close: string): Generator<string> {
  let before = open
  for (const pieces of parts) {
    yield before
    yield* pieces
    before = ","
  }
  yield before === open ? open + close : close
}

function* chunksOf(items: ReadonlyArray<unknown>): Generator<Iterable<string>> {
  for (let from = 0; from < items.length; from += knobs.itemsAtOnce) {
    yield [itemsOf(items.slice(from, from + knobs.itemsAtOnce))]
  }
}

/** The JSON of an array without its brackets. */
export const itemsOf = (items: ReadonlyArray<unknown>): string => JSON.stringify(items).slice(1, -1)
