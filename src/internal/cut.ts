/**
 * Cuts a long text into parts.
 *
 * @module
 */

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
