/**
 * Checks whether transactions can have run one after another (Papadimitriou, "The serializability of concurrent database
 * updates", JACM 1979). Strict serializability is linearizability with whole transactions as operations (Herlihy and
 * Wing, "Linearizability", TOPLAS 1990, section 3.3).
 *
 * @module
 */
import { Array, Option, Schema } from "effect"
import { checkOptions } from "../../internal/options.ts"
import { type Budget, budgetForms, Meter } from "./Budget.ts"
import type { Operation } from "./History.ts"
import type { Model } from "./Model.ts"
import { type Found, Likeliest, Search, type Span, spansOf, type Way } from "./search.ts"
import * as Transactions from "./Transactions.ts"

/** How many orders an explanation shows, and how many of the last transactions of each. */
const maxOrders = 3
const maxShown = 6

/** The first call that cannot have had its output, and the state that it met. */
const impossibleCall = <S, I, O>(model: Model<S, I, O>, state: S, calls: Transactions.Transaction<I, O>): string => {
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
const explain = <S, I, O>(
  model: Model<S, I, O>,
  spans: ReadonlyArray<Span<Transactions.Transaction<I, O>, Transactions.End>>,
  { reached, ways }: Extract<Found<S>, { readonly _tag: "NoOrder" }>,
): { readonly transaction: number; readonly explanation: string } => {
  const { describe } = Transactions.model(model)
  const line = ({ id, input, outcome, process }: Operation<Transactions.Transaction<I, O>, Transactions.End>) =>
    `  #${id} by ${process}: ${describe(input, outcome._tag === "Returned" ? outcome.output : undefined)}`
  const { operation: culprit } = Option.getOrThrow(Array.findFirst(spans, ({ end }) => end === reached))
  const attempt = ({ order, state }: Way<S>): ReadonlyArray<string> => {
    const why = `${impossibleCall(model, state, culprit.input)}.`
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

/** The property that was checked. */
export type Criterion = "serializable" | "strictly serializable"

const criterion = Schema.Literals(["serializable", "strictly serializable"])

/** The result of a check. A transaction's id is the index of its invocation in the history. */
export const Verdict = Schema.Union([
  Schema.TaggedStruct("Serializable", { criterion, order: Schema.Array(Schema.Natural) }),
  Schema.TaggedStruct("NotSerializable", {
    criterion,
    /** The first transaction that no order explains together with all that ended before it. */
    transaction: Schema.Natural,
    explanation: Schema.String,
  }),
  Schema.TaggedStruct("Undecided", {
    criterion,
    spent: Schema.Literals(["steps", "memory", "time"]),
    steps: Schema.Natural,
  }),
])
export type Verdict = typeof Verdict.Type

const decide = <S, I, O>(
  model: Model<S, I, O>,
  spans: ReadonlyArray<Span<Transactions.Transaction<I, O>, Transactions.End>>,
  criterion: Criterion,
  meter: Meter,
): Verdict => {
  const whole = Transactions.model(model)
  const found = new Search(whole, spans, new Likeliest(spans, whole.isRead), meter).run()
  switch (found._tag) {
    case "Order":
      return {
        _tag: "Serializable",
        criterion,
        order: found.order.map((at) => Array.getUnsafe(spans, at).operation.id),
      }
    case "NoOrder":
      return { _tag: "NotSerializable", criterion, ...explain(model, spans, found) }
    case "Spent":
      return { _tag: "Undecided", criterion, spent: found.spent, steps: meter.steps }
  }
}

/**
 * Searches for an order of the transactions that the model allows, and in which each follows all that ended before it
 * began. The result is exact: if the budget runs out, it is `Undecided`.
 *
 * A transaction with an unknown outcome may commit at any time after it began, or never. A failed one never commits.
 */
export const checkStrict = <S, I, O>(
  model: Model<S, I, O>,
  history: Transactions.History<I, O>,
  budget?: Budget,
): Verdict => {
  checkOptions("Serializability", budget, budgetForms)
  return decide(model, spansOf(history), "strictly serializable", new Meter(budget))
}

/**
 * Searches for any order of the transactions that the model allows, even one that swaps two of the same process. The
 * result is exact. Times do not narrow this search, so a long history with a violation often stays `Undecided`.
 */
export const check = <S, I, O>(
  model: Model<S, I, O>,
  history: Transactions.History<I, O>,
  budget?: Budget,
): Verdict => {
  checkOptions("Serializability", budget, budgetForms)
  const meter = new Meter(budget)
  const spans = spansOf(history)
  // An order in real time is much easier to find, and it will do.
  const strict = decide(model, spans, "serializable", meter)
  if (strict._tag !== "NotSerializable") return strict
  return decide(model, spans.map((span) => ({ ...span, begin: -1 })), "serializable", meter)
}

/** Says a verdict in words. */
export const format = (verdict: Verdict): string => {
  switch (verdict._tag) {
    case "Serializable":
      return verdict.criterion
    case "NotSerializable":
      return `not ${verdict.criterion}\n${verdict.explanation}`
    case "Undecided":
      return `undecided whether ${verdict.criterion}: the search ran out of ${verdict.spent} after ${verdict.steps} ` +
        "steps; raise its budget, or check a shorter history"
  }
}
