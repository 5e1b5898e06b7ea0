/**
 * Single runs of a model. A run is a value: extending it leaves it as it is, so a search can branch off anywhere.
 *
 * @module
 */
import { CachedPredicate, predicatesOf } from "../CachedPredicate.ts"
import { Orders } from "../Canonical.ts"
import type { Counterexample, Ending } from "../Counterexample.ts"
import { InvalidModel, type Layout } from "../Layout.ts"
import type { Model } from "../Model.ts"
import type { Choice } from "../Moves.ts"
import { noDefect, type Open } from "../Search.ts"
import { Successors, type Visitor } from "../Successors.ts"
import * as Tables from "../Tables.ts"
import { counterexampleOf } from "../Tracer.ts"

/** A choice at the end of a run, and the index of the transition that it took. */
export interface Decision {
  readonly after: Run
  readonly choice: Choice
  readonly outcome: number
}

/** A behaviour from a start. */
export interface Run {
  /** How it came to its last state. A start has no decision. */
  readonly last: Decision | undefined
  readonly row: Int32Array
  /** The events of its last transition. */
  readonly events: ReadonlyArray<number>
  /** The number of its decisions. */
  readonly depth: number
  /** Set if it breaks a property. Such a run ends here. */
  readonly failure: { readonly property: string; readonly ending: Ending } | undefined
}

/** The beginnings of a run, from its start to the whole of it. */
export const prefixesOf = (run: Run): ReadonlyArray<Run> => {
  const prefixes = [run]
  for (let { last } = run; last !== undefined; { last } = last.after) prefixes.push(last.after)
  return prefixes.reverse()
}

/** Starts, extends and judges the runs of a model. Its methods throw `InvalidModel`. */
export class Runs<H> {
  readonly tables: Tables.Tables<H>
  readonly starts: ReadonlyArray<Run>
  /** How many transitions have led beyond the constraint. */
  beyond = 0
  readonly successors: Successors<H>
  private readonly constraint: CachedPredicate<H> | undefined
  private readonly invariants: ReadonlyArray<Open<H>>
  private readonly goals: ReadonlyArray<Open<H>>

  constructor({ constraint, distinctOrders = true, history, name, properties }: Model<H>, layout: Layout) {
    const tables = this.tables = Tables.make(layout, history, new Orders(distinctOrders))
    this.successors = new Successors(tables)
    this.constraint = constraint && new CachedPredicate(tables, "constraint", constraint)
    this.invariants = predicatesOf(tables, properties, "Always")
    this.goals = predicatesOf(tables, properties, "Sometimes")
    this.starts = this.gather(undefined, (visitor) => this.successors.starts(visitor))
    if (this.starts.length === 0) {
      throw new InvalidModel({ model: name, problem: "its constraint is false at the start; make it weaker" })
    }
  }

  choicesAfter({ row }: Run): ReadonlyArray<Choice> {
    return this.successors.choicesIn(row)
  }

  /** The runs that go on with this choice, within the constraint. There are none if the role ignores it. */
  extend(after: Run, choice: Choice): ReadonlyArray<Run> {
    return this.gather({ after, choice }, (visitor) => this.successors.by(after.row, choice, visitor))
  }

  /** Whether the `sometimes` property of this name holds at the end of a run. */
  reaches({ row }: Run, goal: string): boolean {
    return this.goals.some(({ name, predicate }) => name === goal && predicate.holds(row))
  }

  counterexamplesIn(run: Run): ReadonlyArray<Counterexample> {
    if (run.failure === undefined) return []
    const { ending, property } = run.failure
    const taken = prefixesOf(run).filter(({ failure }) => failure?.ending._tag !== "Defect")
    return [counterexampleOf(this, property, taken, ending)]
  }

  private gather(from: Omit<Decision, "outcome"> | undefined, visit: (visitor: Visitor) => void): ReadonlyArray<Run> {
    const runs: Array<Run> = []
    const depth = from === undefined ? 0 : from.after.depth + 1
    const add = (row: Int32Array, events: Run["events"], failure: Run["failure"]) =>
      runs.push({ last: from && { ...from, outcome: runs.length }, row, events, depth, failure })
    visit({
      transition: (next, events) => {
        if (this.constraint?.holds(next) === false) return void this.beyond++
        const broken = this.invariants.find(({ predicate }) => !predicate.holds(next))
        add(next.slice(), [...events], broken && { property: broken.name, ending: { _tag: "False" } })
      },
      defect: (message) =>
        add(from?.after.row ?? this.successors.unstarted(), [], {
          property: noDefect,
          ending: { _tag: "Defect", message },
        }),
    })
    return runs
  }
}
