/**
 * Shows a test what the state machines of a cluster do. The log has no calls, so it notes them where they are evaluated.
 *
 * @module
 */
import type { Batch } from "../../replicated/machine/Batch.ts"
import { idOf } from "../../replicated/machine/log/Chain.ts"
import type { Evaluation } from "../../replicated/machine/Evaluator.ts"
import type { LeaderEvaluator, Policy } from "../../replicated/machine/LeaderEvaluator.ts"
import type { StateMachine } from "../../replicated/machine/StateMachine.ts"
import type { WriteSet } from "../../replicated/machine/WriteSet.ts"
import { type Choices, noChoices, recording } from "./choices.ts"

/** A defect of a service, and its place. */
export type Defect = readonly [where: string, defect: unknown]

/** A batch with its outcome, at the node that evaluated it. */
export interface Evaluated extends Pick<Evaluation, "answers" | "late"> {
  readonly batch: Batch
  /** Only a leader that evaluates for all makes any. */
  readonly choices?: Choices | undefined
  readonly defects: ReadonlyArray<Defect>
}

/** Hears from all machines of one cluster. */
export interface Observer {
  /** Must call `install`. */
  readonly installing: (machine: StateMachine, evaluated: Evaluated, install: () => void) => void
  /** Hears of the defects outside any batch. */
  readonly defect?: (where: string, defect: unknown) => void
}

/** Wraps a machine so that it reports to an observer. */
export const observed = (Base: typeof StateMachine, observer: Observer): typeof StateMachine => {
  const byId = new Map<string, Evaluated>()
  /** The batch that is being evaluated. Only one node runs at a time. */
  let current: { readonly batch: Batch; readonly defects: Array<Defect> } | undefined
  const during = <A>(batch: Batch, run: (defects: ReadonlyArray<Defect>) => A): A => {
    current = { batch, defects: [] }
    try {
      return run(current.defects)
    } finally {
      current = undefined
    }
  }
  const noted = <E>(report: (where: string, defect: E) => void) => (where: string, defect: E) => {
    if (current === undefined) observer.defect?.(where, defect)
    else current.defects.push([where, defect])
    report(where, defect)
  }
  return class extends Base {
    constructor(...[services, onDefect, onChanges, onCopy = onDefect, ...rest]: ConstructorParameters<typeof Base>) {
      super(services, noted(onDefect), onChanges, noted(onCopy), ...rest)
    }

    override fork(policy: Policy): LeaderEvaluator {
      let choices: Choices | undefined
      const overrunOf: Policy["overrunOf"] = (run) => {
        const overrun = policy.overrunOf(run)
        choices?.overruns.push(overrun)
        return overrun
      }
      const evaluator = super.fork({ ...policy, overrunOf })
      const evaluate = evaluator.evaluate.bind(evaluator)
      evaluator.evaluate = (batch, pace) =>
        during(batch, (defects) => {
          choices = noChoices(batch)
          const evaluation = evaluate(batch, pace && recording(pace, choices))
          const { answers, late } = evaluation
          // A leader that runs out of time leaves the later entries for its next batch.
          const taken = { ...batch, entries: batch.entries.slice(0, answers.length) }
          byId.set(idOf(batch), { batch: taken, choices: pace && choices, answers, late, defects })
          return evaluation
        })
      return evaluator
    }

    override installFromSource(batch: Batch, evaluate: () => Evaluation): Evaluation {
      return during(batch, () => super.installFromSource(batch, evaluate))
    }

    override install(writeSet: WriteSet, own?: Evaluation): void {
      const evaluated = current && own ? { ...own, ...current } : byId.get(idOf(writeSet.head))
      // A hold has no batch.
      const batch = { ...writeSet.head, entries: [] }
      const empty = { batch, choices: noChoices(batch), answers: [], late: [], defects: [] }
      if (evaluated === undefined && writeSet.holdMs === undefined) throw new Error("no node has evaluated a write set")
      observer.installing(this, evaluated ?? empty, () => super.install(writeSet, own))
    }
  }
}
