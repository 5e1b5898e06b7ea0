/**
 * Checks that reads are stale by at most a given time. Each read may return the value that was current at some moment
 * up to that long before its invocation; everything else must be linearizable (Δ-atomicity: Golab, Li and Shah,
 * "Analyzing consistency properties for fun and profit", PODC 2011).
 *
 * @module
 */
import { checkOptions } from "../../internal/options.ts"
import { type Budget, budgetForms } from "./Budget.ts"
import type { History } from "./History.ts"
import { checkSpans, type Verdict } from "./Linearizability.ts"
import type { Model } from "./Model.ts"
import { type Span, spansOf } from "./search.ts"

/** The index of the first event that is not before this time. */
const firstFrom = (history: History<unknown, unknown>, atMs: number): number => {
  let [low, high] = [0, history.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if ((history[middle]?.atMs ?? Infinity) < atMs) low = middle + 1
    else high = middle
  }
  return low
}

/**
 * Searches for an order in which no read is stale by more than `byMs`, by the times of the history. A read may then
 * return an older value than an earlier read of the same process. Throws if `byMs` is negative or NaN.
 */
export const check = <S, I, O>(
  model: Model<S, I, O>,
  history: History<I, O>,
  byMs: number,
  budget?: Budget,
): Verdict => {
  checkOptions("Staleness", budget, budgetForms)
  if (!(byMs >= 0)) throw new RangeError(`\`byMs\` is ${byMs}; pass 0 or more milliseconds`)
  const spans = spansOf(history)
    .map((span): Span<I, O> => {
      const { input, invokedMs } = span.operation
      // Halfway between two events, so that the read comes before every event from that time on.
      return model.isRead(input) ? { ...span, begin: firstFrom(history, invokedMs - byMs) - 0.5 } : span
    })
    .sort((a, b) => a.begin - b.begin)
  return checkSpans(model, spans, `linearizable with reads that are stale by at most ${byMs} ms`, budget)
}
