/**
 * Writes JSON in pieces, so that no text is as long as the whole.
 *
 * @module
 */

/** Longer arrays are written this many items at a time. */
export const itemsAtOnce = 16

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
  if (typeof json !== "object" || json === null) yield JSON.stringify(json ?? null)
  else if (json instanceof LazyJson) yield* json.pieces()
  else if (Array.isArray(json) && json.length > itemsAtOnce && depth < Infinity) yield* listed("[", chunksOf(json), "]")
  else if (depth === 0) yield JSON.stringify(json)
  else if (Array.isArray(json)) yield* listed("[", json.map((item) => piecesOf(item, depth - 1)), "]")
  else yield* listed("{", membersOf(json, depth - 1), "}")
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
  for (let from = 0; from < items.length; from += itemsAtOnce) yield [itemsOf(items.slice(from, from + itemsAtOnce))]
}

/** The JSON of an array without its brackets. */
export const itemsOf = (items: ReadonlyArray<unknown>): string => JSON.stringify(items).slice(1, -1)

function* membersOf(object: object, depth: number): Generator<Iterable<string>> {
  // JSON omits undefined properties.
  for (const [name, value] of Object.entries(object)) if (value !== undefined) yield memberOf(name, value, depth)
}

function* memberOf(name: string, value: unknown, depth: number): Generator<string> {
  yield `${JSON.stringify(name)}:`
  yield* piecesOf(value, depth)
}

const isHighSurrogate = (text: string, at: number): boolean => (text.charCodeAt(at) & 0xFC00) === 0xD800

/**
 * Cuts pieces into parts of one length. A part is one character shorter if it would otherwise split a surrogate pair.
 */
export function* cut(pieces: Iterable<string>, partLength: number): Generator<string> {
  let held: Array<string> = []
  let length = 0
  for (const piece of pieces) {
    let from = 0
    while (length + piece.length - from > partLength) {
      const end = from + partLength - length
      const to = isHighSurrogate(piece, end - 1) ? end - 1 : end
      yield join([...held, piece.slice(from, to)])
      from = to
      held = []
      length = 0
    }
    held.push(piece.slice(from))
    length += piece.length - from
  }
  yield join(held)
}

/**
 * Joins texts into one that shares no memory with them. A slice would keep the whole text in memory from which it was
 * cut.
 */
const join = ([first = "", ...rest]: ReadonlyArray<string>): string =>
  [first.slice(0, 1), first.slice(1), ...rest].join("")
