/**
 * The breadth-first search through the global states.
 *
 * @module
 */
import { Asymmetry } from "./Asymmetry.ts"
import { InvalidModel } from "./InvalidModel.ts"
import type { Model } from "./Model.ts"
import type { Property } from "./Property.ts"
import type { Report } from "./Report.ts"
import { States } from "./States.ts"
import { Successors } from "./Successors.ts"
import { Symmetry } from "./Symmetry.ts"
import * as Tables from "./Tables.ts"
import { Judge } from "./Judge.ts"
import type { Visitor } from "./Visitor.ts"

/** When a search stops. */
export interface Limits {
  readonly maxStates: number
  readonly maxDepth: number
  readonly maxBytes: number
  readonly keepGoing: boolean
}

/** A property that is broken in a state, or by a handler that fails in a step from it. */
export interface Violation {
  readonly property: string
  readonly state: number
  readonly defect: string | undefined
}

/** The property under which failing handlers are reported. */
export const noDefect = "no handler fails"

/** A property that is not decided yet. */
interface Open<H> {
  readonly name: string
  readonly judge: Judge<H>
}

const none = -1
const guessMask = 4095

/** A search that explores a given number of states at a time. */
export class Search<H> implements Visitor {
  readonly tables: Tables.Tables<H>
  readonly states: States
  readonly successors: Successors<H>
  readonly violations: Array<Violation> = []
  /** The reasons to doubt the liveness properties that were found to hold. */
  readonly doubts: Array<string> = []
  readonly unreached: Set<string>
  /** How many states have been explored. */
  explored = 0
  transitions = 0
  depth = 0
  /** How many states there are without symmetry. */
  fullStates = 0
  /** How many transitions lead beyond the constraint. */
  beyond = 0
  bound: Report["bound"]
  readonly asymmetry: Asymmetry<H> | undefined
  private readonly limits: Limits
  private readonly origin: Int32Array | undefined
  private readonly untilReached: boolean
  private readonly symmetry: Symmetry<H> | undefined
  private readonly constraint: Judge<H> | undefined
  private always: ReadonlyArray<Open<H>>
  private sometimes: ReadonlyArray<Open<H>>
  private current = none
  /** How many equivalent states the last state looked up stands for. */
  private orbit = 1
  /** The first state of the next depth. */
  private nextDepth = 0
  /**
   * The likely target of each event: the id of its last target, plus one. An event tends to take consecutive states to
   * consecutive states. In Paxos, this guess saves six lookups in ten.
   */
  private readonly guesses = new Int32Array(guessMask + 1)

  /** With an `origin`, the search begins in the state with that row instead of the model's starts. */
  constructor(tables: Tables.Tables<H>, model: Model<H>, limits: Limits, origin?: Int32Array) {
    const { constraint, name, properties, symmetry, untilReached = false } = model
    this.origin = origin
    this.tables = tables
    this.states = new States(tables.width)
    this.successors = new Successors(tables)
    this.limits = limits
    this.untilReached = untilReached
    this.symmetry = symmetry && new Symmetry(tables, symmetry)
    this.asymmetry = this.symmetry && new Asymmetry(tables, this.symmetry, this.successors)
    this.constraint = constraint && new Judge(tables, "constraint", constraint)
    const open = (tag: Property["_tag"]) =>
      properties
        .filter(({ _tag }) => _tag === tag)
        .map(({ holds, name }) => ({ name, judge: new Judge(tables, `property "${name}"`, holds) }))
    this.always = open("Always")
    this.sometimes = open("Sometimes")
    this.unreached = new Set(this.sometimes.map(({ name }) => name))
    this.starts(this)
    this.asymmetry?.checkTransitions(undefined)
    if (this.states.count === 0 && this.beyond > 0) {
      throw new InvalidModel({ model: name, problem: "its constraint is false at the start; make it weaker" })
    }
    this.transitions = 0
    this.nextDepth = this.states.count
  }

  get bytes(): number {
    return this.states.bytes + this.successors.bytes + Tables.bytes(this.tables)
  }

  get isDone(): boolean {
    return this.bound !== undefined || this.explored === this.states.count || this.isStopped ||
      this.tables.parts.orders.matter
  }

  /** Whether the search has ended because it has reached all that its model asks for. */
  get hasReached(): boolean {
    return this.untilReached && this.unreached.size === 0
  }

  private get isStopped(): boolean {
    return (this.violations.length > 0 && !this.limits.keepGoing) || this.hasReached
  }

  /** Visits the states in which the search begins. */
  starts(visitor: Visitor): void {
    if (this.origin === undefined) this.successors.starts(visitor)
    else visitor.transition(this.origin.slice(), [], false)
  }

  /** Explores up to this many states. */
  advance(count: number): void {
    for (const end = this.explored + count; this.explored < end && !this.isDone;) {
      if (this.explored === this.nextDepth) {
        this.depth++
        this.nextDepth = this.states.count
      }
      if (this.depth >= this.limits.maxDepth) {
        this.bound = "maxDepth"
        return
      }
      this.current = this.explored++
      this.successors.from(this.states.page(this.current), this.states.start(this.current), this)
      this.asymmetry?.checkTransitions(this.states.row(this.current))
      if (this.explored % 128 === 0) this.weigh(0)
    }
  }

  /** Stops the search if its tables and this many other bytes are too much. */
  weigh(otherBytes: number): void {
    if (this.bytes + otherBytes > this.limits.maxBytes) this.bound ??= "maxBytes"
  }

  /** Whether the state with this row satisfies the constraint. */
  isWithin(row: Int32Array): boolean {
    if (this.constraint === undefined || this.constraint.holds(row)) return true
    this.asymmetry?.checkVerdict(this.constraint, row, false)
    return false
  }

  /** Whether a predicate holds in a state. Throws `InvalidModel` if that differs among equivalent states. */
  holds(judge: Judge<H>, row: Int32Array): boolean {
    const verdict = judge.holds(row)
    this.asymmetry?.checkVerdict(judge, row, verdict)
    return verdict
  }

  /** The states on a shortest path from a start to this state. */
  pathTo(state: number): ReadonlyArray<number> {
    const path: Array<number> = []
    for (let id = state; id !== none; id = this.states.parent(id)) path.push(id)
    return path.reverse()
  }

  /** The id of the state with this row, or of its representative. Changes the row to that of the representative. */
  id(row: Int32Array): number {
    this.orbit = this.symmetry?.canonicalise(row) ?? 1
    return this.states.intern(row, this.current)
  }

  /** Whether this row is equivalent to that state. */
  is(row: Int32Array, id: number): boolean {
    const representative = row.slice()
    this.symmetry?.canonicalise(representative)
    return this.states.equals(id, representative)
  }

  transition(next: Int32Array, events: ReadonlyArray<number>): void {
    if (this.isStopped || this.bound === "maxStates") return
    if (!this.isWithin(next)) return void this.beyond++
    this.transitions++
    const known = this.states.count
    const place = (events[0] ?? 0) & guessMask
    const guess = this.guesses[place] ?? 0
    const id = guess < known && this.states.equals(guess, next) ? guess : this.id(next)
    this.guesses[place] = id + 1
    if (id < known) return
    this.fullStates += this.orbit
    this.judge(id, next)
    if (this.states.count >= this.limits.maxStates) this.bound = "maxStates"
  }

  defect(message: string): void {
    if (this.isStopped || this.violations.some(({ property }) => property === noDefect)) return
    this.violations.push({ property: noDefect, state: this.current, defect: message })
  }

  private judge(id: number, row: Int32Array): void {
    if (this.constraint !== undefined) this.asymmetry?.checkVerdict(this.constraint, row, this.constraint.holds(row))
    for (const open of this.always) {
      if (this.holds(open.judge, row)) continue
      this.violations.push({ property: open.name, state: id, defect: undefined })
      this.always = this.always.toSpliced(this.always.indexOf(open), 1)
    }
    for (const open of this.sometimes) {
      if (!this.holds(open.judge, row)) continue
      this.unreached.delete(open.name)
      this.sometimes = this.sometimes.toSpliced(this.sometimes.indexOf(open), 1)
    }
  }
}
