/**
 * The inside of a Log: a radix tree over absolute indices, with 32 entries per leaf and 32 children per branch.
 *
 * The bits of an index give the path to its entry, five bits per level. So an index has the same path in every version
 * of a log, and two versions can be compared node by node. The root is the smallest node that spans all leaves.
 *
 * @module
 */
import { Equal, Formatter, Hash, Inspectable } from "effect"

/** The number of entries in a full leaf, and of children in a full branch. */
const width = 32

/** Up to 32 consecutive entries. Entries may be added, but never replaced. */
export interface Leaf<out A> {
  readonly _tag: "Leaf"
  readonly entries: Array<A | undefined>
}

/** A node at `level` above the leaves; 1 is directly above them. Children of a dropped prefix are absent. */
export interface Branch<out A> {
  readonly _tag: "Branch"
  readonly level: number
  readonly children: ReadonlyArray<Node<A> | undefined>
}

/** A subtree. */
export type Node<A> = Leaf<A> | Branch<A>

/**
 * The entries at [firstIndex, endIndex). The tree holds the full leaves, and the tail holds the rest.
 *
 * The tail starts at the last multiple of 32 up to `endIndex`. It may contain entries from `endIndex` on, which another
 * version added. Like the first leaf of the tree, it may also contain entries before `firstIndex`.
 *
 * @internal
 */
export interface Vector<out A> {
  readonly firstIndex: number
  readonly endIndex: number
  readonly root: Node<A> | undefined
  readonly tail: Leaf<A>
}

export const leaf = <A>(entries: Array<A | undefined>): Leaf<A> => ({ _tag: "Leaf", entries })

const branch = <A>(level: number, children: ReadonlyArray<Node<A> | undefined>): Branch<A> => ({
  _tag: "Branch",
  level,
  children,
})

/** Placeholders for entries that a vector does not hold. For so few, `fill` is slower than a loop. */
export const absent = (count: number): Array<undefined> => {
  const placeholders: Array<undefined> = []
  while (placeholders.length < count) placeholders.push(undefined)
  return placeholders
}

const levelOf = <A>(node: Node<A>): number => node._tag === "Leaf" ? 0 : node.level

/**
 * Which child of a node at `level` leads to `index`. Bit operators use only 32 bits of a number, hence the two cases.
 */
const slotOf = (index: number, level: number): number =>
  level < 6 ? (index >>> (5 * level)) & 31 : (Math.floor(index / 2 ** 30) >>> (5 * (level - 6))) & 31

/** The position of an index in its leaf. For `endIndex`, this is also the number of entries in the tail. */
export const slotInLeaf = (index: number): number => index & 31

/** The first index in the leaf that contains `index`. */
export const startOfLeaf = (index: number): number => index - slotInLeaf(index)

/** The index after the last one in the node at `level` that contains `index`. */
const endOfNode = (index: number, level: number): number => {
  const span = width ** (level + 1)
  return (Math.floor(index / span) + 1) * span
}

const childAt = <A>(parent: Branch<A>, index: number): Node<A> => {
  const child = parent.children[slotOf(index, parent.level)]
  if (child === undefined) throw new Error(`Log is corrupt: no node at level ${parent.level - 1} for index ${index}`)
  return child
}

/** The node at `level` on the path to `index`. */
const descend = <A>(root: Node<A>, index: number, level: number): Node<A> => {
  let node = root
  while (node._tag === "Branch" && node.level > level) node = childAt(node, index)
  return node
}

/** The leaf that contains `index`, which must be in [firstIndex, endIndex). */
export const leafAt = <A>({ root, endIndex, tail }: Vector<A>, index: number): Leaf<A> => {
  if (root === undefined || index >= startOfLeaf(endIndex)) return tail
  let node = root
  while (node._tag === "Branch") node = childAt(node, index)
  return node
}

/** The entry at `index`. The vector must contain it. */
export const entryAt = <A>({ entries }: Leaf<A>, index: number): A =>
  // The vector's range guarantees that there is an entry. A check is impossible, since an entry may be `undefined`.
  entries[slotInLeaf(index)] as A

/** Visits the vector's entries within [from, to). */
export const forEach = <A>(
  vector: Vector<A>,
  from: number,
  to: number,
  visit: (entry: A, index: number) => void,
): void => {
  const last = Math.min(to, vector.endIndex)
  for (let index = Math.max(from, vector.firstIndex); index < last;) {
    const leaf = leafAt(vector, index)
    for (const end = Math.min(last, startOfLeaf(index) + width); index < end; index++) {
      visit(entryAt(leaf, index), index)
    }
  }
}

/** The vector's entries within [from, to). */
export const slice = <A>(vector: Vector<A>, from: number, to: number): Array<A> => {
  const entries: Array<A> = []
  forEach(vector, from, to, (entry) => entries.push(entry))
  return entries
}

const put = <A>(node: Node<A> | undefined, level: number, index: number, leaf: Leaf<A>): Node<A> => {
  if (level === 0) return leaf
  const slot = slotOf(index, level)
  const children: Array<Node<A> | undefined> = node?._tag === "Branch" ? node.children.slice() : absent(slot)
  children[slot] = put(children[slot], level - 1, index, leaf)
  return branch(level, children)
}

/** Adds `leaf` to the tree at `index`, or replaces the leaf there. `known` is any index that is already in the tree. */
export const putLeaf = <A>(root: Node<A> | undefined, known: number, index: number, leaf: Leaf<A>): Node<A> => {
  if (root === undefined) return leaf
  let grown = root
  while (index >= endOfNode(known, levelOf(grown))) {
    const level = levelOf(grown) + 1
    grown = branch(level, [...absent(slotOf(known, level)), grown])
  }
  return put(grown, levelOf(grown), index, leaf)
}

/** The smallest node that contains both indices. */
const smallestWith = <A>(root: Node<A>, index: number, other: number): Node<A> => {
  let node = root
  while (node._tag === "Branch" && slotOf(index, node.level) === slotOf(other, node.level)) node = childAt(node, index)
  return node
}

const dropLeft = <A>(node: Node<A>, first: number): Node<A> => {
  if (node._tag === "Leaf") return node
  const slot = slotOf(first, node.level)
  const kept = node.children.slice(slot + 1)
  return branch(node.level, [...absent(slot), dropLeft(childAt(node, first), first), ...kept])
}

const dropRight = <A>(node: Node<A>, last: number): Node<A> => {
  if (node._tag === "Leaf") return node
  const kept = node.children.slice(0, slotOf(last, node.level))
  return branch(node.level, [...kept, dropRight(childAt(node, last), last)])
}

/** Removes the leaves that lie entirely before `first`. `last` is the last index in the tree. */
export const keepFrom = <A>(root: Node<A>, first: number, last: number): Node<A> =>
  dropLeft(smallestWith(root, first, last), first)

/** Removes the leaves that lie entirely after `last`. `first` is the first index in the tree. */
export const keepUpTo = <A>(root: Node<A>, first: number, last: number): Node<A> =>
  dropRight(smallestWith(root, first, last), last)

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
const haveEqualEntries = <A>(left: Vector<A>, right: Vector<A>): boolean =>
  left.firstIndex === right.firstIndex &&
  left.endIndex === right.endIndex &&
  everyUnshared(left, right, left.firstIndex, left.endIndex, (from, to) => {
    const lefts = leafAt(left, from)
    const rights = leafAt(right, from)
    for (let index = from; index < to; index++) {
      if (!Equal.equals(entryAt(lefts, index), entryAt(rights, index))) return false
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
    const olds = leafAt(before, from)
    const news = leafAt(after, from)
    for (let index = from; index < to; index++) {
      const entry = entryAt(news, index)
      if (entryAt(olds, index) !== entry) visit(entry, index)
    }
    return true
  })
}

/** The only implementation of Log. Its nodes are private, so that a deep comparison of properties does not see them. */
export class LogValue<out A> implements Vector<A>, Iterable<A>, Equal.Equal, Inspectable.Inspectable {
  readonly firstIndex: number
  readonly endIndex: number
  readonly #root: Node<A> | undefined
  readonly #tail: Leaf<A>

  constructor(firstIndex: number, endIndex: number, root: Node<A> | undefined, tail: Leaf<A>) {
    this.firstIndex = firstIndex
    this.endIndex = endIndex
    this.#root = root
    this.#tail = tail
  }

  get root(): Node<A> | undefined {
    return this.#root
  }

  get tail(): Leaf<A> {
    return this.#tail
  }

  *[Symbol.iterator](): Iterator<A> {
    for (let index = this.firstIndex; index < this.endIndex;) {
      const leaf = leafAt(this, index)
      do yield entryAt(leaf, index++)
      while (index < this.endIndex && slotInLeaf(index) > 0)
    }
  }

  [Equal.symbol](that: unknown): boolean {
    return isLogValue(that) && haveEqualEntries<unknown>(this, that)
  }

  /** Uses only the range and the last entry, so hashing a new version does not go through the entries. */
  [Hash.symbol](): number {
    return Hash.array([this.firstIndex, this.endIndex, ...slice(this, this.endIndex - 1, this.endIndex)])
  }

  toJSON(): unknown {
    return { _id: "Log", firstIndex: this.firstIndex, entries: Inspectable.toJson(Array.from(this)) }
  }

  /** Shows the range and the last entries, three at most: `Log([2, 40): … "x", "y", "z")`. */
  toString(): string {
    const { firstIndex, endIndex } = this
    const from = Math.max(firstIndex, endIndex - 3)
    const shown = slice(this, from, endIndex).map((entry) => Formatter.format(entry)).join(", ")
    const dots = from > firstIndex ? "… " : ""
    return `Log([${firstIndex}, ${endIndex})${shown === "" ? "" : `: ${dots}${shown}`})`
  }

  [Inspectable.NodeInspectSymbol](): string {
    return this.toString()
  }
}

export const isLogValue = (u: unknown): u is LogValue<unknown> => u instanceof LogValue
