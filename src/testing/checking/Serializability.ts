/**
 * Checks whether transactions can have run one after another (Papadimitriou, "The serializability of concurrent database
 * updates", JACM 1979). Strict serializability is linearizability with whole transactions as operations (Herlihy and
 * Wing, "Linearizability", TOPLAS 1990, section 3.3).
 *
 * @module
 */
import { Array, Schema } from "effect"
import { type Budget, Meter } from "./Budget.ts"
import { explain } from "./explain.ts"
import type { Model } from "./Model.ts"
import { Likeliest } from "./search/Likeliest.ts"
import { type Span, spansOf } from "./search/Precedence.ts"
import { search } from "./search/Search.ts"
import * as Transactions from "./Transactions.ts"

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
  const found = search(whole, spans, new Likeliest(spans, whole.isRead), meter)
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
): Verdict => decide(model, spansOf(history), "strictly serializable", new Meter(budget))

/**
 * Searches for any order of the transactions that the model allows, even one that swaps two of the same process. The
 * result is exact. Times do not narrow this search, so a long history with a violation often stays `Undecided`.
 */
export const check = <S, I, O>(
  model: Model<S, I, O>,
  history: Transactions.History<I, O>,
  budget?: Budget,
): Verdict => {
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
