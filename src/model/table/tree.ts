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
