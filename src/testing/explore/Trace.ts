/**
 * Turns a path of states into a counterexample, by repeating its steps.
 *
 * @module
 */
import type { Counterexample, Ending, Transition } from "./Counterexample.ts"
import { InvalidModel } from "./InvalidModel.ts"
import type { Search } from "./Search.ts"
import { happeningOf, snapshotOf } from "./snapshots.ts"
import type { Visitor } from "./Visitor.ts"
import type { Tables } from "./Tables.ts"

const none = -1

/** Chooses among the transitions that lead to the same state. */
type Fits = (events: ReadonlyArray<number>, isOptional: boolean) => boolean

/** A complete path on which a property never comes to hold. */
export interface Path {
  /** The states from a start. */
  readonly states: ReadonlyArray<number>
  /** As in `Ending`. */
  readonly due: { readonly since?: number }
  /** The steps that repeat for ever, back to the last of `states`; none if the path ends. */
  readonly loop: ReadonlyArray<{ readonly state: number; readonly fits: Fits }>
}

/** Writes the counterexamples of a finished search. */
export class Tracer<H> {
  private readonly search: Search<H>
  private readonly tables: Tables<H>

  constructor(search: Search<H>) {
    this.search = search
    this.tables = search.tables
  }

  /** The counterexample that passes through these states from a start. */
  write(property: string, path: ReadonlyArray<number>, ending: Ending): Counterexample {
    const walk = new Walk(this.search)
    return this.counterexample(property, path.map((id) => this.follow(walk, id)), ending)
  }

  /** The counterexample for a property that never comes to hold on this path. */
  writeComplete(property: string, { due, loop, states: path }: Path): Counterexample {
    if (loop.length === 0) {
      const { actions = [], clients = [] } = this.tables.layout.world
      const optional = [...actions, ...clients].some(({ optional }) => optional)
      return this.write(property, path, { _tag: "Ends", ...due, ...(optional && { optional }) })
    }
    const walk = new Walk(this.search)
    const transitions = path.map((id) => this.follow(walk, id))
    const ends: Array<Int32Array> = []
    let loopsTo = none
    // With symmetry, a round of representatives may end in a state that is only equivalent to where it began. There are
    // finitely many of these, so some round ends exactly where an earlier one did, which need not be the first.
    while (loopsTo === none) {
      ends.push(walk.row.slice())
      for (const { fits, state } of loop) transitions.push(this.follow(walk, state, fits))
      loopsTo = ends.findIndex((end) => end.every((part, i) => part === walk.row[i]))
    }
    const from = path.length - 2 + loopsTo * loop.length
    return this.counterexample(property, transitions, { _tag: "Loops", from, ...due })
  }

  private counterexample(property: string, all: ReadonlyArray<Transition>, ending: Ending): Counterexample {
    // A handler may fail in the very first step.
    const unstarted = { happenings: [], state: snapshotOf(this.tables, this.search.successors.unstarted()) }
    const [start = unstarted, ...transitions] = all
    const { members, name } = this.tables.layout.world
    return { model: name, ...(members && { members }), property, ending, start, transitions }
  }

  private follow(walk: Walk<H>, id: number, fits: Fits = () => true): Transition {
    const events = walk.goTo(id, fits)
    const { tables } = this
    return { happenings: events.map((event) => happeningOf(tables, event)), state: snapshotOf(tables, walk.row) }
  }
}

/** Follows one behaviour state by state. With symmetry, it finds the actual states behind the representatives. */
class Walk<H> {
  readonly row: Int32Array
  private readonly search: Search<H>
  private isStarted = false

  constructor(search: Search<H>) {
    this.search = search
    this.row = new Int32Array(search.tables.width)
  }

  /** Moves on to a state whose representative is `id`. Returns the events on the way. */
  goTo(id: number, fits: Fits): ReadonlyArray<number> {
    const { search } = this
    let found: { readonly row: Int32Array; readonly events: ReadonlyArray<number> } | undefined
    const visitor: Visitor = {
      transition: (next, events, isOptional) => {
        if (found === undefined && search.is(next, id) && fits(events, isOptional)) {
          found = { row: next.slice(), events: [...events] }
        }
      },
      defect: () => {},
    }
    if (this.isStarted) search.successors.from(this.row, 0, visitor)
    else search.starts(visitor)
    if (found === undefined) {
      throw new InvalidModel({
        model: search.tables.layout.world.name,
        problem: search.asymmetry?.ofRoles ??
          "a counterexample cannot be repeated; handlers, guards and the history must depend only on their " +
            "arguments, and treat symmetric nodes alike",
      })
    }
    this.isStarted = true
    this.row.set(found.row)
    return found.events
  }
}
