/**
 * Tries the operations that may come next in the order that most likely explains a history of transactions.
 *
 * @module
 */
import { at } from "../../../internal/rows/Ints.ts"
import { none, type Span } from "./Precedence.ts"
import { RealTime } from "./RealTime.ts"

/**
 * The order of real time. Reads are tried first, because one that fits ends the choice. The others follow by their
 * ends, since a transaction takes effect when it commits. Those with an unknown outcome come last.
 */
export class Likeliest<I> extends RealTime {
  /** The operations from the most to the least likely, and the place of each in that list. */
  private readonly ranked: Int32Array
  private readonly ranks: Int32Array

  constructor(spans: ReadonlyArray<Span<I, unknown>>, isRead: (input: I) => boolean) {
    super(spans)
    const turns = spans.map(({ end, operation }, index) => ({ index, turn: isRead(operation.input) ? -1 : end }))
    turns.sort((a, b) => a.turn === b.turn ? 0 : a.turn - b.turn)
    this.ranked = Int32Array.from(turns, ({ index }) => index)
    this.ranks = new Int32Array(spans.length)
    for (const [rank, index] of this.ranked.entries()) this.ranks[index] = rank
  }

  override candidate(after: number): number {
    const tried = after === none ? -1 : at(this.ranks, after)
    let best = Infinity
    for (let other = super.candidate(none); other !== none; other = super.candidate(other)) {
      const rank = at(this.ranks, other)
      if (rank > tried && rank < best) best = rank
    }
    return best === Infinity ? none : at(this.ranked, best)
  }
}
