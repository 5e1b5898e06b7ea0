/**
 * Turns a failed search into a refutation that can be displayed.
 *
 * @module
 */
import type { Model } from "./Model.ts"
import type { Span } from "./search/Precedence.ts"
import type { Found } from "./search/Search.ts"
import type { DescribedOperation, Refutation } from "./Verdict.ts"

const describe = <S, I, O>(model: Model<S, I, O>, { operation }: Span<I, O>): DescribedOperation => {
  const { end, endMs, id, input, invokedMs, outcome, process } = operation
  return {
    id,
    process,
    words: model.describe(input, outcome._tag === "Returned" ? outcome.output : undefined),
    invokedMs,
    end: end < Infinity ? end : null,
    endMs: endMs < Infinity ? endMs : null,
  }
}

/** Explains why the spans have no order. Includes only operations that begin before `until`. */
export const refute = <S, I, O>(
  model: Model<S, I, O>,
  criterion: string,
  partition: string | null,
  spans: ReadonlyArray<Span<I, O>>,
  { unplaced, ways }: Extract<Found<S>, { readonly _tag: "NoOrder" }>,
  until: number,
): Refutation => {
  const ids = (indices: ReadonlyArray<number>) => indices.flatMap((index) => spans[index]?.operation.id ?? [])
  return {
    model: model.name,
    partition,
    criterion,
    operations: spans.filter(({ begin }) => begin < until).map((span) => describe(model, span)).sort((a, b) =>
      a.id - b.id
    ),
    ways: ways.map(({ order, state }) => ({ order: ids(order), state: model.show(state) })),
    unplaced: ids(unplaced),
  }
}
