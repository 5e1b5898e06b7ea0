/**
 * The sorted trees behind tables: copy-on-write B+ trees from `sorted-btree`.
 *
 * @module
 */
import { bulkLoad } from "sorted-btree/extended/bulkLoad.js"

/** Values by key. Versions of a tree share their nodes. */
export type Tree<K, V> = ReturnType<typeof bulkLoad<K, V>>

/** Stands for a key in a search, and says how another key compares with it. So a search can start between two keys. */
type Probe<K> = (key: K) => number

const isProbe = <K>(key: K | Probe<K>): key is Probe<K> => typeof key === "function"

/** Each change copies a node on every level. With 32, a put takes a leader a fifteenth longer. */
const nodeSize = 16

/** Makes a function that builds trees of this order in O(n). Their keys must be ascending. */
export const loader = <K>(order: (a: K, b: K) => number): <V>(keys: Array<K>, values: Array<V>) => Tree<K, V> => {
  const compare = (a: K | Probe<K>, b: K | Probe<K>): number => {
    // Most keys are strings, and V8 cannot inline `order`.
    if (typeof a === "string" && typeof b === "string") return a < b ? -1 : a === b ? 0 : 1
    if (isProbe(a)) return isProbe(b) ? 0 : -a(b)
    return isProbe(b) ? b(a) : order(a, b)
  }
  return (keys, values) => bulkLoad(keys, values, nodeSize, compare)
}

/** The pairs whose keys are on side 0, in order. `side` must not fall as the keys rise. The first costs O(log n). */
export function* within<K, V>(tree: Tree<K, V>, side: (key: K) => number, reverse: boolean): Generator<[K, V]> {
  const probed: Tree<K | Probe<K>, V> = tree as Tree<K | Probe<K>, V>
  const pairs = reverse
    ? probed.entriesReversed((key) => side(key) > 0 ? 1 : -1)
    : probed.entries((key) => side(key) < 0 ? -1 : 1)
  // A probe is never stored.
  for (const pair of pairs as Iterable<[K, V]>) {
    if (side(pair[0]) !== 0) return
    yield pair
  }
}

/** The first key that `within` would yield, at a fraction of its cost. */
export const firstKey = <K, V>(tree: Tree<K, V>, side: (key: K) => number, reverse: boolean): K | undefined => {
  const probed: Tree<K | Probe<K>, V> = tree as Tree<K | Probe<K>, V>
  const found = reverse
    ? probed.nextLowerKey((key: K) => side(key) > 0 ? 1 : -1)
    : probed.nextHigherKey((key: K) => side(key) < 0 ? -1 : 1)
  return found === undefined || isProbe(found) || side(found) !== 0 ? undefined : found
}

/** A node of `sorted-btree`, which has no public way to count a range. An inner node holds the highest key of each child. */
interface Node<K, V = unknown> {
  readonly keys: ReadonlyArray<K>
  readonly values: ReadonlyArray<V>
  readonly children?: ReadonlyArray<Node<K, V>>
  readonly size: () => number
}

/** The position of the first key that passes a test, by bisection. */
export const firstThat = <K>(keys: ReadonlyArray<K>, passes: (key: K) => boolean): number => {
  let low = 0
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >> 1
    const key = keys[middle]
    if (key === undefined || passes(key)) high = middle
    else low = middle + 1
  }
  return low
}

/** How many keys come before the first one that passes a test. All later keys must pass it too. */
const rank = <K>(node: Node<K>, passes: (key: K) => boolean): number => {
  const first = firstThat(node.keys, passes)
  if (first === node.keys.length) return node.size()
  if (node.children === undefined) return first
  return node.children.slice(0, first + 1).reduce(
    (sum, child, at) => sum + (at < first ? child.size() : rank(child, passes)),
    0,
  )
}

/** Receives a value that differs between two versions of a tree. It is `undefined` in the one that lacks it. */
export type Visit<K, V> = (key: K, now: V | undefined, before: V | undefined) => void

/** Whether a slice of work has had its time. A visitor may still get a few more values after that. */
export type IsOver = () => boolean

type Level<K, V> = ReadonlyArray<Node<K, V>>

const heightOf = <K>(node: Node<K> | undefined): number => node === undefined ? 0 : 1 + heightOf(node.children?.[0])

const joined = <K, V, A>(level: Level<K, V>, partsOf: (node: Node<K, V>) => ReadonlyArray<A>): ReadonlyArray<A> => {
  if (level.length === 1 && level[0] !== undefined) return partsOf(level[0])
  const all: Array<A> = []
  for (const node of level) for (const part of partsOf(node)) all.push(part)
  return all
}

const childrenOf = <K, V>(node: Node<K, V>): Level<K, V> => node.children ?? [node]
const keysOf = <K, V>({ keys }: Node<K, V>): ReadonlyArray<K> => keys
const valuesOf = <K, V>({ values }: Node<K, V>): ReadonlyArray<V> => values

/** Which of two sorted lists has the lower key at its head. One that has ended comes last. */
const sideOf = <K>(a: K | undefined, b: K | undefined, order: (a: K, b: K) => number): number =>
  a === b ? 0 : a === undefined ? 1 : b === undefined ? -1 : order(a, b)

/** Compares nodes of one height. Each stretch ends at a key with which a node ends on both sides. */
const compareLevels = <K, V>(
  now: Level<K, V>,
  before: Level<K, V>,
  order: (a: K, b: K) => number,
  visit: Visit<K, V>,
  isOver?: IsOver,
): void => {
  if (isOver?.() === true) return
  if ((now[0] ?? before[0])?.children === undefined) return compareLeaves(now, before, order, visit)
  const ours = joined(now, childrenOf)
  const theirs = joined(before, childrenOf)
  for (let i = 0, j = 0; i < ours.length || j < theirs.length; i++, j++) {
    if (ours[i] === theirs[j]) continue
    const one = ours[i]
    const other = theirs[j]
    if (
      one !== undefined && other !== undefined && one.keys[one.keys.length - 1] === other.keys[other.keys.length - 1]
    ) {
      compareLevels([one], [other], order, visit, isOver)
      continue
    }
    const ourFirst = i
    const theirFirst = j
    for (let side; (side = sideOf(ours[i]?.keys.at(-1), theirs[j]?.keys.at(-1), order)) !== 0;) side < 0 ? i++ : j++
    compareLevels(ours.slice(ourFirst, i + 1), theirs.slice(theirFirst, j + 1), order, visit, isOver)
  }
}

const compareLeaves: typeof compareLevels = (now, before, order, visit) => {
  const keys = joined(now, keysOf)
  const values = joined(now, valuesOf)
  const oldKeys = joined(before, keysOf)
  const oldValues = joined(before, valuesOf)
  for (let i = 0, j = 0; i < keys.length || j < oldKeys.length;) {
    if (values[i] === oldValues[j]) {
      i++
      j++
      continue
    }
    const side = sideOf(keys[i], oldKeys[j], order)
    const key = side > 0 ? oldKeys[j] : keys[i]
    const value = side > 0 ? undefined : values[i++]
    const old = side < 0 ? undefined : oldValues[j++]
    if (key !== undefined) visit(key, value, old)
  }
}

/**
 * Visits the values that differ between two versions of a tree, in order, and skips the nodes that both share. Every call
 * of a service needs this, and the library's `diffAgainst` takes several times as long. No value may stand under two keys.
 */
export const visitDifferences = <K, V>(
  now: Tree<K, V>,
  before: Tree<K, V>,
  order: (a: K, b: K) => number,
  visit: Visit<K, V>,
  isOver?: IsOver,
): void => {
  let ours: Level<K, V> = [now["_root"]]
  let theirs: Level<K, V> = [before["_root"]]
  if (ours[0] === theirs[0]) return
  let taller = heightOf(ours[0]) - heightOf(theirs[0])
  for (; taller > 0; taller--) ours = joined(ours, childrenOf)
  for (; taller < 0; taller++) theirs = joined(theirs, childrenOf)
  compareLevels(ours, theirs, order, visit, isOver)
}

/** Visits at most `maxCount` pairs, spread evenly over the tree. */
export const sample = <K, V>(
  tree: Tree<K, V>,
  maxCount: number,
  visit: (key: K, value: V | undefined) => void,
): void => {
  const stride = Math.ceil(tree.size / maxCount)
  let skipped = 0
  const walk = (node: Node<K, V>): void => {
    if (skipped + node.size() < stride) skipped += node.size()
    else if (node.children !== undefined) node.children.forEach(walk)
    else node.keys.forEach((key, at) => (skipped = (skipped + 1) % stride) === 0 && visit(key, node.values[at]))
  }
  walk(tree["_root"])
}

/** The number of pairs that `within` would yield. O(log n). */
export const count = <K, V>(tree: Tree<K, V>, side: (key: K) => number): number => {
  const root: Node<K> = tree["_root"]
  return rank(root, (key) => side(key) > 0) - rank(root, (key) => side(key) >= 0)
}
