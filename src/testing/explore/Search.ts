/**
 * The breadth-first search through the global states, with its table of visited states and its check of symmetry.
 *
 * @module
 */
import { CachedPredicate, predicatesOf } from "./CachedPredicate.ts"
import { InvalidModel } from "./Layout.ts"
import type { Model } from "./Model.ts"
import type { Report } from "./Report.ts"
import { Successors, type Visitor } from "./Successors.ts"
import { type Permutation, Symmetry } from "./Symmetry.ts"
import * as Tables from "./Tables.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The global states that a search has found, each with the state from which it was found.
//
// This is `Rows` for millions of rows of one width. It touches less memory, which is where the time goes.

/** Rows lie in pages of 2^14, so that they are never copied. */
const pageBits = 14
const pageMask = 2 ** pageBits - 1

const noPage = new Int32Array(0)

/** The polynomial of a row's ids, mixed once at the end. */
const hashOf = (ints: Int32Array, start: number, width: number): number => {
  let hash = 0
  for (let i = 0; i < width; i++) hash = Math.imul(hash + (ints[start + i] ?? 0), 0x9e3779b1)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  return hash ^ (hash >>> 15)
}

/** Interned rows: two share an id only if all their integers are equal. */
export class States {
  count = 0
  private readonly width: number = 0
  /** Each row is followed by its parent. */
  private readonly pages: Array<Int32Array> = []
  /** Open addressing. The bits of `mask` hold a row's id + 1, and the others the same bits of its hash. */
  private table = new Int32Array(2048)
  private mask = 2047

  constructor(width: number) {
    this.width = width
  }

  get bytes(): number {
    return 4 * this.count * (this.width + 1) + this.table.byteLength
  }

  /** The array that holds the row. */
  page(id: number): Int32Array {
    return this.pages[id >> pageBits] ?? noPage
  }

  /** Where in its page the row begins. */
  start(id: number): number {
    return (id & pageMask) * (this.width + 1)
  }

  row(id: number): Int32Array {
    return this.page(id).subarray(this.start(id), this.start(id) + this.width)
  }

  parent(id: number): number {
    return this.page(id)[this.start(id) + this.width] ?? 0
  }

  equals(id: number, row: Int32Array): boolean {
    const page = this.page(id)
    const start = this.start(id)
    for (let i = 0, { width } = this; i < width; i++) if (page[start + i] !== row[i]) return false
    return true
  }

  /** The id of a row. A new row gets this parent, and the previous `count` as its id. */
  intern(row: Int32Array, parent: number): number {
    const { mask, table } = this
    const hash = hashOf(row, 0, this.width)
    for (let place = hash & mask;; place = (place + 1) & mask) {
      const entry = table[place] ?? 0
      if (entry === 0) {
        table[place] = (hash & ~mask) | (this.count + 1)
        return this.append(row, parent)
      }
      if (((entry ^ hash) & ~mask) === 0 && this.equals((entry & mask) - 1, row)) return (entry & mask) - 1
    }
  }

  private append(row: Int32Array, parent: number): number {
    const { width } = this
    const id = this.count++
    if ((id & pageMask) === 0) this.addPage()
    const page = this.page(id)
    const start = this.start(id)
    for (let i = 0; i < width; i++) page[start + i] = row[i] ?? 0
    page[start + width] = parent
    if (this.count * 4 > this.mask * 3) this.widen()
    return id
  }

  private addPage(): void {
    this.pages.push(new Int32Array((this.width + 1) << pageBits))
  }

  private widen(): void {
    const table = this.table = new Int32Array(4 * this.table.length)
    const mask = this.mask = 4 * this.mask + 3
    for (let id = 0; id < this.count; id++) {
      const hash = hashOf(this.page(id), this.start(id), this.width)
      let place = hash & mask
      while (table[place] !== 0) place = (place + 1) & mask
      table[place] = (hash & ~mask) | (id + 1)
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Checks that a model treats its symmetric nodes alike. If it does not, a representative does not stand for the others.

const problemOf = (what: string, { moved }: Permutation): string =>
  `symmetry exchanges ${
    moved.join(" and ")
  }, but ${what} them differently; remove \`symmetry\`, or treat them alike: ` +
  "do not single one out, sort their names, or put a name inside a longer string"

/** Compares what a model does in a state with what it does in the equivalent states. */
class Asymmetry<H> {
  /**
   * The problem, if the roles treat the nodes differently. It is only a warning, because it is often harmless: a role
   * may keep a set of nodes as a sorted list.
   */
  ofRoles: string | undefined
  private readonly tables: Tables.Tables<H>
  private readonly symmetry: Symmetry<H>
  private readonly successors: Successors<H>
  private readonly swaps: ReadonlyArray<Permutation>
  private readonly image: Int32Array
  private runs = -1

  constructor(tables: Tables.Tables<H>, symmetry: Symmetry<H>, successors: Successors<H>) {
    this.tables = tables
    this.symmetry = symmetry
    this.successors = successors
    this.swaps = symmetry.permutations.filter(({ moved }) => moved.length === 2)
    this.image = new Int32Array(tables.width)
  }

  /** Throws `InvalidModel` unless the predicate has this verdict in all equivalent states. */
  checkVerdict(predicate: CachedPredicate<H>, row: Int32Array, verdict: boolean): void {
    const differs = (by: Permutation) => predicate.holds(this.symmetry.permute(by, row, this.image)) !== verdict
    const culprit = this.symmetry.permutations.find(differs)
    if (culprit !== undefined) this.refuse(`its ${predicate.what} treats`, this.swaps.find(differs) ?? culprit)
  }

  /**
   * Checks the transitions from a state that was just explored, or else the starts. Throws `InvalidModel` if the
   * history treats nodes differently. Does nothing unless a handler or the history has met something new.
   */
  checkTransitions(row: Int32Array | undefined): void {
    const { histories, history, parts: { orders } } = this.tables
    if (histories.runs === this.runs || orders.matter) return
    const nexts = this.nextRows(row)
    for (const by of this.swaps) {
      const expected = nexts.map((next) => this.symmetry.permute(by, next, next.slice()))
      const actual = orders.unwatched(() => this.nextRows(row && this.symmetry.permute(by, row, this.image)))
      if (areSame(expected, actual)) continue
      for (const next of [...expected, ...actual]) next[history] = 0
      // A step that changes only the history now ends where it began.
      const stay = row === undefined ? [] : [this.image.with(history, 0)]
      if (areSame([...expected, ...stay], [...actual, ...stay])) this.refuse("its history treats", by)
      this.ofRoles ??= problemOf("its roles or actions treat", by)
    }
    this.runs = histories.runs
  }

  private nextRows(row: Int32Array | undefined): ReadonlyArray<Int32Array> {
    const rows: Array<Int32Array> = []
    const visitor: Visitor = { transition: (next) => rows.push(next.slice()), defect: () => {} }
    if (row === undefined) this.successors.starts(visitor)
    else this.successors.from(row, 0, visitor)
    return rows
  }

  private refuse(what: string, by: Permutation): never {
    throw new InvalidModel({ model: this.tables.layout.world.name, problem: problemOf(what, by) })
  }
}

const areSame = (some: ReadonlyArray<Int32Array>, others: ReadonlyArray<Int32Array>): boolean =>
  new Set(some.map(String)).symmetricDifference(new Set(others.map(String))).size === 0

// ---------------------------------------------------------------------------------------------------------------------
// The search.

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
export interface Open<H> {
  readonly name: string
  readonly predicate: CachedPredicate<H>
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
  private readonly constraint: CachedPredicate<H> | undefined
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
    this.constraint = constraint && new CachedPredicate(tables, "constraint", constraint)
    this.always = predicatesOf(tables, properties, "Always")
    this.sometimes = predicatesOf(tables, properties, "Sometimes")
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
      if (this.explored % 128 === 0) this.checkMemory(0)
    }
  }

  /** Stops the search if its tables and this many other bytes are too much. */
  checkMemory(otherBytes: number): void {
    if (this.bytes + otherBytes > this.limits.maxBytes) this.bound ??= "maxBytes"
  }

  /** Whether the state with this row satisfies the constraint. */
  isWithin(row: Int32Array): boolean {
    if (this.constraint === undefined || this.constraint.holds(row)) return true
    this.asymmetry?.checkVerdict(this.constraint, row, false)
    return false
  }

  /** Whether a predicate holds in a state. Throws `InvalidModel` if that differs among equivalent states. */
  holds(predicate: CachedPredicate<H>, row: Int32Array): boolean {
    const verdict = predicate.holds(row)
    this.asymmetry?.checkVerdict(predicate, row, verdict)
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
    this.checkProperties(id, next)
    if (this.states.count >= this.limits.maxStates) this.bound = "maxStates"
  }

  defect(message: string): void {
    if (this.isStopped || this.violations.some(({ property }) => property === noDefect)) return
    this.violations.push({ property: noDefect, state: this.current, defect: message })
  }

  private checkProperties(id: number, row: Int32Array): void {
    if (this.constraint !== undefined) this.asymmetry?.checkVerdict(this.constraint, row, this.constraint.holds(row))
    for (const open of this.always) {
      if (this.holds(open.predicate, row)) continue
      this.violations.push({ property: open.name, state: id, defect: undefined })
      this.always = this.always.toSpliced(this.always.indexOf(open), 1)
    }
    for (const open of this.sometimes) {
      if (!this.holds(open.predicate, row)) continue
      this.unreached.delete(open.name)
      this.sometimes = this.sometimes.toSpliced(this.sometimes.indexOf(open), 1)
    }
  }
}
