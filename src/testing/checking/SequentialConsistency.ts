/**
 * Checks whether all operations can have taken effect in one order that keeps the order of each process. Times between
 * processes do not matter (Lamport, "How to make a multiprocessor computer that correctly executes multiprocess
 * programs", 1979).
 *
 * @module
 */
import { checkOptions } from "../../internal/options.ts"
import { type Budget, budgetForms, Meter } from "./Budget.ts"
import type { History } from "./History.ts"
import type { Model } from "./Model.ts"
import { ProgramOrder, refute, Search, spansOf } from "./search.ts"
import type { NotSequentiallyConsistent, SequentiallyConsistent, Unknown } from "./Verdict.ts"

/** The result of a check. */
export type Verdict = SequentiallyConsistent | NotSequentiallyConsistent | Unknown

/**
 * Searches for an order that the model allows. All parts are searched together, because sequentially consistent parts
 * do not imply a sequentially consistent whole. This costs more than linearizability, so keep histories short.
 */
export const check = <S, I, O>(model: Model<S, I, O>, history: History<I, O>, budget?: Budget): Verdict => {
  checkOptions("SequentialConsistency", budget, budgetForms)
  const meter = new Meter(budget)
  const spans = spansOf(history)
  const found = new Search(model, spans, new ProgramOrder(spans), meter).run()
  switch (found._tag) {
    case "Order":
      return {
        _tag: "SequentiallyConsistent",
        order: found.order.flatMap((index) => spans[index]?.operation.id ?? []),
      }
    case "NoOrder":
      return {
        _tag: "NotSequentiallyConsistent",
        ...refute(model, "sequentially consistent", null, spans, found, Infinity),
      }
    case "Spent":
      return { _tag: "Unknown", spent: found.spent, steps: meter.steps }
  }
}
