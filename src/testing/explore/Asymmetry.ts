/**
 * Checks that a model treats its symmetric nodes alike. If it does not, a representative does not stand for the others.
 *
 * @module
 */
import { InvalidModel } from "./InvalidModel.ts"
import type { Judge } from "./Judge.ts"
import type { Successors } from "./Successors.ts"
import type { Permutation, Symmetry } from "./Symmetry.ts"
import type { Tables } from "./Tables.ts"
import type { Visitor } from "./Visitor.ts"

const problemOf = (what: string, { moved }: Permutation): string =>
  `symmetry exchanges ${
    moved.join(" and ")
  }, but ${what} them differently; remove \`symmetry\`, or treat them alike: ` +
  "do not single one out, sort their names, or put a name inside a longer string"

/** Compares what a model does in a state with what it does in the equivalent states. */
export class Asymmetry<H> {
  /**
   * The problem, if the roles treat the nodes differently. It is only a warning, because it is often harmless: a role
   * may keep a set of nodes as a sorted list.
   */
  ofRoles: string | undefined
  private readonly tables: Tables<H>
  private readonly symmetry: Symmetry<H>
  private readonly successors: Successors<H>
  private readonly swaps: ReadonlyArray<Permutation>
  private readonly image: Int32Array
  private runs = -1

  constructor(tables: Tables<H>, symmetry: Symmetry<H>, successors: Successors<H>) {
    this.tables = tables
    this.symmetry = symmetry
    this.successors = successors
    this.swaps = symmetry.permutations.filter(({ moved }) => moved.length === 2)
    this.image = new Int32Array(tables.width)
  }

  /** Throws `InvalidModel` unless the predicate has this verdict in all equivalent states. */
  checkVerdict(judge: Judge<H>, row: Int32Array, verdict: boolean): void {
    const differs = (by: Permutation) => judge.holds(this.symmetry.permute(by, row, this.image)) !== verdict
    const culprit = this.symmetry.permutations.find(differs)
    if (culprit !== undefined) this.refuse(`its ${judge.what} treats`, this.swaps.find(differs) ?? culprit)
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
