/**
 * Says in words why transactions have no serial order.
 *
 * @module
 */
import { Array, Option } from "effect"
import type { Operation } from "./History.ts"
import type { Model } from "./Model.ts"
import type { Span } from "./search/Precedence.ts"
import type { Found, Way } from "./search/Search.ts"
import * as Transactions from "./Transactions.ts"

/** How many orders an explanation shows, and how many of the last transactions of each. */
const maxOrders = 3
const maxShown = 6

/** The first call that cannot have had its output, and the state that it met. */
const misfit = <S, I, O>(model: Model<S, I, O>, state: S, calls: Transactions.Transaction<I, O>): string => {
  let states: ReadonlyArray<S> = [state]
  for (const call of calls) {
    const nexts = Transactions.statesAfter(model, states, call)
    if (nexts.length === 0) {
      return `its call \`${model.describe(call.input, call.output)}\` is impossible, because the state is ` +
        states.map(model.show).join(", or ")
    }
    states = nexts
  }
  throw new Error("the search left out a transaction that fits")
}

/** Names the transaction at which a search failed, and shows how it contradicts some orders of the earlier ones. */
export const explain = <S, I, O>(
  model: Model<S, I, O>,
  spans: ReadonlyArray<Span<Transactions.Transaction<I, O>, Transactions.End>>,
  { reached, ways }: Extract<Found<S>, { readonly _tag: "NoOrder" }>,
): { readonly transaction: number; readonly explanation: string } => {
  const { describe } = Transactions.model(model)
  const line = ({ id, input, outcome, process }: Operation<Transactions.Transaction<I, O>, Transactions.End>) =>
    `  #${id} by ${process}: ${describe(input, outcome._tag === "Returned" ? outcome.output : undefined)}`
  const { operation: culprit } = Option.getOrThrow(Array.findFirst(spans, ({ end }) => end === reached))
  const attempt = ({ order, state }: Way<S>): ReadonlyArray<string> => {
    const why = `${misfit(model, state, culprit.input)}.`
    if (order.length === 0) return [`If it comes first, ${why}`]
    return [
      "If it follows",
      ...(order.length > maxShown ? [`  … ${order.length - maxShown} earlier, then`] : []),
      ...order.slice(-maxShown).map((index) => line(Array.getUnsafe(spans, index).operation)),
      `then ${why}`,
    ]
  }
  const lines = [
    "No order explains this transaction together with all that ended before it:",
    line(culprit),
    ...ways.slice(0, maxOrders).flatMap(attempt),
    "Every other order fails too, at this transaction or at one that ended earlier.",
  ]
  return { transaction: culprit.id, explanation: lines.join("\n") }
}
