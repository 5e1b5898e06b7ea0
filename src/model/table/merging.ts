/**
 * Walks two sorted sequences side by side.
 *
 * @module
 */

/** Yields the lower of the two next items, and which of the sequences have it. It reads no further than it must. */
export function* merged<A extends object, B extends object>(
  left: Iterable<A>,
  right: Iterable<B>,
  order: (a: NoInfer<A>, b: NoInfer<B>) => number,
): Generator<readonly [item: A | B, left: A | undefined, right: B | undefined]> {
  const [lefts, rights]: readonly [Iterator<A, undefined>, Iterator<B, undefined>] = [
    left[Symbol.iterator](),
    right[Symbol.iterator](),
  ]
  for (let a = lefts.next().value, b = rights.next().value;;) {
    const side = a === undefined ? 1 : b === undefined ? -1 : order(a, b)
    const item = side > 0 ? b : a
    if (item === undefined) return
    yield [item, side <= 0 ? a : undefined, side >= 0 ? b : undefined]
    if (side <= 0) a = lefts.next().value
    if (side >= 0) b = rights.next().value
  }
}
