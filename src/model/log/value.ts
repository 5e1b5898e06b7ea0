/**
 * The class behind Log: its fields, equality, iteration and formatting.
 *
 * @module
 */
import { Equal, Formatter, Hash, Inspectable } from "effect"
import * as EffectEqual from "effect/Equal"
import * as Tree from "./tree.ts"
import { childAt, descend, endOfNode, entryAt, leafAt, levelOf, type Node, startOfLeaf, type Vector } from "./tree.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Compares two versions of a log. It skips the nodes that they share, so the cost follows the difference.

/** A test of the range [from, to), which lies within one leaf. */
type RangeTest = (from: number, to: number) => boolean

const everyBelow = <A>(left: Node<A>, right: Node<A>, from: number, to: number, test: RangeTest): boolean => {
  if (left === right) return true
  if (left._tag === "Leaf" || right._tag === "Leaf") return test(from, to)
  for (let start = from; start < to;) {
    const end = Math.min(to, endOfNode(start, left.level - 1))
    if (!everyBelow(childAt(left, start), childAt(right, start), start, end, test)) return false
    start = end
  }
  return true
}

/**
 * Whether `test` holds for every leaf, in order, that the vectors do not share. Both must contain the range [from, to).
 */
const everyUnshared = <A>(left: Vector<A>, right: Vector<A>, from: number, to: number, test: RangeTest): boolean => {
  const tail = Math.min(startOfLeaf(left.endIndex), startOfLeaf(right.endIndex))
  const split = Math.max(from, Math.min(to, tail))
  if (from < split && left.root !== right.root && left.root !== undefined && right.root !== undefined) {
    const level = Math.min(levelOf(left.root), levelOf(right.root))
    if (!everyBelow(descend(left.root, from, level), descend(right.root, from, level), from, split, test)) return false
  }
  return split >= to || leafAt(left, split) === leafAt(right, split) || test(split, to)
}

/** Whether both have equal entries (`Equal.equals`) at the same indices. */
const equals = <A>(left: Vector<A>, right: Vector<A>): boolean =>
  left.firstIndex === right.firstIndex &&
  left.endIndex === right.endIndex &&
  everyUnshared(left, right, left.firstIndex, left.endIndex, (from, to) => {
    const [lefts, rights] = [leafAt(left, from), leafAt(right, from)]
    for (let index = from; index < to; index++) {
      if (!EffectEqual.equals(entryAt(lefts, index), entryAt(rights, index))) return false
    }
    return true
  })

/**
 * Visits the entries of `after` within [from, to) that are not identical to those of `before`. Both must contain that
 * range, unless it is empty.
 */
export const forEachChanged = <A>(
  before: Vector<A>,
  after: Vector<A>,
  from: number,
  to: number,
  visit: (entry: A, index: number) => void,
): void => {
  everyUnshared(before, after, from, to, (from, to) => {
    const [olds, news] = [leafAt(before, from), leafAt(after, from)]
    for (let index = from; index < to; index++) {
      const entry = entryAt(news, index)
      if (entryAt(olds, index) !== entry) visit(entry, index)
    }
    return true
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// The class behind Log: its fields, equality, iteration and formatting.

/** The only implementation of Log. Its nodes are private, so that a deep comparison of properties does not see them. */
export class LogValue<out A> implements Tree.Vector<A>, Iterable<A>, Equal.Equal, Inspectable.Inspectable {
  readonly firstIndex: number
  readonly endIndex: number
  readonly #root: Tree.Node<A> | undefined
  readonly #tail: Tree.Leaf<A>

  constructor(firstIndex: number, endIndex: number, root: Tree.Node<A> | undefined, tail: Tree.Leaf<A>) {
    this.firstIndex = firstIndex
    this.endIndex = endIndex
    this.#root = root
    this.#tail = tail
  }

  get root(): Tree.Node<A> | undefined {
    return this.#root
  }

  get tail(): Tree.Leaf<A> {
    return this.#tail
  }

  *[Symbol.iterator](): Iterator<A> {
    for (let index = this.firstIndex; index < this.endIndex; index = Tree.endOfNode(index, 0)) {
      yield* Tree.slice(this, index, Tree.endOfNode(index, 0))
    }
  }

  [Equal.symbol](that: unknown): boolean {
    return isLogValue(that) && equals<unknown>(this, that)
  }

  /** Uses only the range and the last entry, so hashing a new version does not go through the entries. */
  [Hash.symbol](): number {
    return Hash.array([this.firstIndex, this.endIndex, ...Tree.slice(this, this.endIndex - 1, this.endIndex)])
  }

  toJSON(): unknown {
    return { _id: "Log", firstIndex: this.firstIndex, entries: Inspectable.toJson(Array.from(this)) }
  }

  /** Shows the range and the last entries, three at most: `Log([2, 40): … "x", "y", "z")`. */
  toString(): string {
    const { firstIndex, endIndex } = this
    const from = Math.max(firstIndex, endIndex - 3)
    const shown = Tree.slice(this, from, endIndex).map((entry) => Formatter.format(entry)).join(", ")
    const dots = from > firstIndex ? "… " : ""
    return `Log([${firstIndex}, ${endIndex})${shown === "" ? "" : `: ${dots}${shown}`})`
  }

  [Inspectable.NodeInspectSymbol](): string {
    return this.toString()
  }
}

/** Whether `u` is a log. */
export const isLogValue = (u: unknown): u is LogValue<unknown> => u instanceof LogValue
