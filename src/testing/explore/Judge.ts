/**
 * Evaluates a predicate on states, and remembers the results.
 *
 * @module
 */
import { InvalidModel } from "./InvalidModel.ts"
import { Pairs } from "./Pairs.ts"
import type { View } from "./Property.ts"
import { StateView } from "./StateView.ts"
import type { Tables } from "./Tables.ts"

// The first nodes of the tree: its two leaves, and its root.
const fails = 0
const holds = 1
const root = 2

/** The tree starts afresh when it has this many branches. A breadth-first search rarely needs the old ones again. */
const mostBranches = 100_000

/**
 * Evaluates one predicate on states. It depends only on the parts of a state that it reads, and those that it
 * has read decide which it reads next. So its results form a decision tree, and it runs only where a branch is missing.
 */
export class Judge<H> {
  /** Its name in errors, such as `property "agreement"`. */
  readonly what: string
  private readonly predicate: (view: View<H>) => boolean
  private readonly view: StateView<H>
  /** For each node, the place of the part that the predicate reads there. */
  private places = [0, 0, 0]
  /** The next node, by a node and the id of its part. */
  private readonly branches = new Pairs()

  constructor(tables: Tables<H>, what: string, predicate: (view: View<H>) => boolean) {
    this.what = what
    this.predicate = predicate
    this.view = new StateView(tables)
  }

  /** Whether the predicate holds in the state with this row. */
  holds(row: Int32Array): boolean {
    let node = root
    while (node >= root) node = this.branches.get(node, this.view.part(row, this.places[node] ?? 0))
    return node < 0 ? this.learn(row) : node === holds
  }

  private learn(row: Int32Array): boolean {
    const { branches, view } = this
    if (branches.count >= mostBranches) {
      branches.clear()
      this.places = [0, 0, 0]
    }
    view.show(row)
    const verdict = this.ask()
    const leaf = verdict ? holds : fails
    let node = root
    view.read.forEach((place, i) => {
      const part = view.part(row, place)
      const known = branches.get(node, part)
      this.places[node] = place
      node = known >= 0 ? known : branches.add(node, part, i === view.read.length - 1 ? leaf : this.places.push(0) - 1)
    })
    view.compareReversed(verdict, this.predicate)
    return verdict
  }

  private ask(): boolean {
    try {
      return Boolean(this.predicate(this.view))
    } catch (cause) {
      if (cause instanceof InvalidModel) throw cause
      throw this.view.problem(
        `its ${this.what} throws ${String(cause)}; it must return a boolean in every reachable state`,
      )
    }
  }
}
