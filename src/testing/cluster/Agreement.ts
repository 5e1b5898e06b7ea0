/**
 * Checks that the replicas of a test cluster agree after every batch, where all of them run the handlers.
 * Nodes compare their digests only now and then, and
 * a test may end before a follower has applied anything. So each replica is compared with one more machine, which applies
 * a batch as soon as any replica has.
 *
 * @module
 */
import type { Batch } from "../../replicated/machine/Batch.ts"
import type { Compiled } from "../../replicated/machine/Procedure.ts"
import type { Evaluation } from "../../replicated/machine/Evaluator.ts"
import { StateMachine } from "../../replicated/machine/StateMachine.ts"
import { ofJson } from "../../replicated/machine/digest/differences.ts"

/** The digests of what a batch has computed, by the words for each part. One that is unknown is `null`. */
type Outcome = ReadonlyMap<string, number | null>

/** A state machine that passes on the outcome of each valid batch. */
const reportingTo = (report: (machine: StateMachine, batch: Batch, outcome: Outcome) => void): typeof StateMachine =>
  class extends StateMachine {
    override apply(...[batch, check]: Parameters<StateMachine["apply"]>): Evaluation | undefined {
      const evaluation = super.apply(batch, check)
      if (evaluation === undefined) return undefined
      const exits = evaluation.answers.flatMap((answer) => answer._tag === "Answered" ? [answer.exit] : [])
      const outcome = new Map<string, number | null>()
      for (const [name, all] of Map.groupBy(evaluation.writeSet.published, ({ service }) => service)) {
        outcome.set(`the changes of ${name}`, ofJson(all.map(({ changes }) => changes), undefined))
      }
      for (const { name, state } of this.digests()) outcome.set(`the state of ${name}`, state)
      outcome.set("their answers", ofJson(JSON.stringify(exits), undefined))
      report(this, batch, outcome)
      return evaluation
    }
  }

const causeOf = ({ entries }: Batch): string => {
  const calls = entries.flatMap((entry) => entry._tag === "Call" ? [`${entry.service}.${entry.procedure}`] : [])
  return calls.length === 0 ? "work that was due" : [...new Set(calls)].join(", ")
}

/** The comparison of the replicas of one cluster. */
export class Agreement {
  /** The first difference. */
  difference: Error | undefined
  /** The state machine for the nodes. */
  readonly machine: typeof StateMachine = reportingTo((replica, batch, own) => this.#compare(replica, batch, own))
  readonly #outcomes: Array<Outcome> = []
  #witness: StateMachine | undefined

  #compare({ batches, services }: StateMachine, batch: Batch, own: Outcome): void {
    if (this.difference !== undefined) return
    this.#witness ??= this.#makeWitness(Array.from(services.values(), ({ service }) => service))
    if (batches > this.#witness.batches) this.#witness.apply(batch)
    const expected = this.#outcomes[batches - 1]
    if (expected === undefined) throw new Error(`a replica has applied batch ${batches} before the earlier ones`)
    const part = [...own.keys(), ...expected.keys()].find((part) =>
      own.get(part) !== expected.get(part) && own.get(part) !== null && expected.get(part) !== null
    )
    if (part === undefined) return
    this.difference = new Error(
      `the replicas of the test cluster differ in ${part}, after ${causeOf(batch)}. A handler may depend only on its ` +
        "state, its payload, Clock and Random: look for Date.now, Math.random, or a variable outside the state",
    )
  }

  #makeWitness(services: ReadonlyArray<Compiled>): StateMachine {
    const Witness = reportingTo((_machine, _batch, outcome) => this.#outcomes.push(outcome))
    return new Witness(services, () => {}, () => {})
  }
}
