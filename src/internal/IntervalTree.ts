/**
 * Finds the intervals that contain a point. It is a treap by the start of each interval, in which every node knows the
 * highest end below it (Cormen et al., "Introduction to Algorithms", 14.3; Seidel and Aragon, 1996).
 *
 * @module
 */

/** The texts from `from` on, before `to`, with a value. */
export class Entry<A> {
  left: Entry<A> | undefined
  right: Entry<A> | undefined
  /** Invariant: the highest `to` of this entry and all below it. */
  maxTo: string
  readonly from: string
  readonly to: string
  readonly value: A
  /** Orders entries with the same start. */
  readonly id: number
  /** Invariant: no entry below has a higher one. */
  readonly priority: number

  constructor(from: string, to: string, value: A, id: number) {
    this.from = from
    this.to = this.maxTo = to
    this.value = value
    this.id = id
    const mixed = Math.imul(id ^ id >>> 15, 0x2c1b3c6d)
    this.priority = Math.imul(mixed ^ mixed >>> 13, 0x297a2d39) >> 1
  }
}

type Tree<A> = Entry<A> | undefined

const isBefore = <A>(a: Entry<A>, b: Entry<A>): boolean => a.from === b.from ? a.id < b.id : a.from < b.from

const later = <A>(to: string, tree: Tree<A>): string => tree !== undefined && tree.maxTo > to ? tree.maxTo : to

const withChildren = <A>(entry: Entry<A>, left: Tree<A>, right: Tree<A>): Entry<A> => {
  entry.left = left
  entry.right = right
  entry.maxTo = later(later(entry.to, left), right)
  return entry
}

/** Joins two trees. All of `low` comes before all of `high`. */
const joined = <A>(low: Tree<A>, high: Tree<A>): Tree<A> => {
  if (low === undefined || high === undefined) return low ?? high
  return low.priority > high.priority
    ? withChildren(low, low.left, joined(low.right, high))
    : withChildren(high, joined(low, high.left), high.right)
}

/** The entries before and after one that the tree lacks. */
const split = <A>(tree: Tree<A>, at: Entry<A>): readonly [Tree<A>, Tree<A>] => {
  if (tree === undefined) return [undefined, undefined]
  const isLow = isBefore(tree, at)
  const [low, high] = split(isLow ? tree.right : tree.left, at)
  return isLow ? [withChildren(tree, tree.left, low), high] : [low, withChildren(tree, high, tree.right)]
}

const without = <A>(tree: Tree<A>, entry: Entry<A>): Tree<A> => {
  if (tree === undefined || tree === entry) return joined(tree?.left, tree?.right)
  return isBefore(entry, tree)
    ? withChildren(tree, without(tree.left, entry), tree.right)
    : withChildren(tree, tree.left, without(tree.right, entry))
}

const visitAt = <A>(root: Tree<A>, point: string, visit: (value: A) => void): void => {
  for (let tree = root; tree !== undefined && point < tree.maxTo; tree = tree.right) {
    visitAt(tree.left, point, visit)
    if (point < tree.from) return
    if (point < tree.to) visit(tree.value)
  }
}

/** A set of intervals. A change takes O(log n), and a search that long for each interval that it finds. */
export class IntervalTree<A> {
  private root: Tree<A>
  private lastId = 0

  get isEmpty(): boolean {
    return this.root === undefined
  }

  add(from: string, to: string, value: A): Entry<A> {
    const entry = new Entry(from, to, value, ++this.lastId)
    const [low, high] = split(this.root, entry)
    this.root = joined(joined(low, entry), high)
    return entry
  }

  delete(entry: Entry<A>): void {
    this.root = without(this.root, entry)
  }

  /** Visits the value of each interval that contains the point. `visit` must not change the tree. */
  visitAt(point: string, visit: (value: A) => void): void {
    visitAt(this.root, point, visit)
  }
}
