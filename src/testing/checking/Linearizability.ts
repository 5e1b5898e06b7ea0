/**
 * Checks whether each operation can have taken effect at a single moment between its invocation and its end (Herlihy
 * and Wing, "Linearizability: a correctness condition for concurrent objects", TOPLAS 1990).
 *
 * @module
 */
import { checkOptions } from "../../internal/options.ts"
import { type Budget, budgetForms, Meter } from "./Budget.ts"
import type { History } from "./History.ts"
import type { Model } from "./Model.ts"
import { RealTime, refute, Search, type Span, spansOf } from "./search.ts"
import type { Linearizable, NotLinearizable, Unknown } from "./Verdict.ts"

/** The result of a check. */
export type Verdict = Linearizable | NotLinearizable | Unknown

/** Checks spans, which must be in the order in which they begin. `criterion` names the property in the verdict. */
export const checkSpans = <S, I, O>(
  model: Model<S, I, O>,
  spans: ReadonlyArray<Span<I, O>>,
  criterion: string,
  budget?: Budget,
): Verdict => {
  checkOptions("Linearizability", budget, budgetForms)
  const meter = new Meter(budget)
  const { partition } = model
  const parts = Map.groupBy(spans, ({ operation }) => partition?.(operation.input) ?? null)
  const orders: Array<Linearizable["orders"][number]> = []
  let unknown: Unknown | undefined
  // Shorter parts first: a part that uses up the budget must not hide a mistake in another.
  for (const [partition, part] of Array.from(parts).sort(([, a], [, b]) => a.length - b.length)) {
    const found = new Search(model, part, new RealTime(part), meter).run()
    switch (found._tag) {
      case "Order":
        orders.push({ partition, order: found.order.flatMap((index) => part[index]?.operation.id ?? []) })
        break
      case "NoOrder": {
        const prefix = found.reached
        return { _tag: "NotLinearizable", ...refute(model, criterion, partition, part, found, prefix), prefix }
      }
      case "Spent":
        unknown ??= { _tag: "Unknown", spent: found.spent, steps: meter.steps }
    }
  }
  return unknown ?? { _tag: "Linearizable", orders }
}

/**
 * Searches for an order in real time that the model allows. The result is exact: if the budget runs out, it is
 * `Unknown`.
 *
 * An operation with an unknown outcome may take effect at any time after its invocation, or never. A failed operation
 * never takes effect.
 */
export const check = <S, I, O>(model: Model<S, I, O>, history: History<I, O>, budget?: Budget): Verdict => {
  checkOptions("Linearizability", budget, budgetForms)
  return checkSpans(model, spansOf(history), "linearizable", budget)
}
