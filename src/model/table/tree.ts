/**
 * The sorted trees behind tables: copy-on-write B+ trees from `sorted-btree`.
 *
 * @module
 */
import { BTreeEx } from "sorted-btree/extended/index.js"

/** Values by key. Versions of a tree share their nodes. */
export type Tree<K, V> = BTreeEx<K, V>

/** Stands for a key in a search, and says how another key compares with it. So a search can start between two keys. */
type Probe<K> = (key: K) => number

const isProbe = <K>(key: K | Probe<K>): key is Probe<K> => typeof key === "function"

const nodeSize = 32

/** Makes a function that builds trees of this order in O(n). Their keys must be ascending. */
export const loader = <K>(order: (a: K, b: K) => number): <V>(keys: Array<K>, values: Array<V>) => Tree<K, V> => {
  const compare = (a: K | Probe<K>, b: K | Probe<K>): number => {
    if (isProbe(a)) return isProbe(b) ? 0 : -a(b)
    return isProbe(b) ? b(a) : order(a, b)
  }
  return (keys, values) => BTreeEx.bulkLoad(keys, values, nodeSize, compare)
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
interface Node<K> {
  readonly keys: ReadonlyArray<K>
  readonly children?: ReadonlyArray<Node<K>>
  readonly size: () => number
}

/** How many keys come before the first one that passes a test. All later keys must pass it too. */
const rank = <K>(node: Node<K>, passes: (key: K) => boolean): number => {
  const first = node.keys.findIndex(passes)
  if (first === -1) return node.size()
  if (node.children === undefined) return first
  return node.children.slice(0, first + 1).reduce(
    (sum, child, at) => sum + (at < first ? child.size() : rank(child, passes)),
    0,
  )
}

/** The number of pairs that `within` would yield. O(log n). */
export const count = <K, V>(tree: Tree<K, V>, side: (key: K) => number): number => {
  const root: Node<K> = tree["_root"]
  return rank(root, (key) => side(key) > 0) - rank(root, (key) => side(key) >= 0)
}
