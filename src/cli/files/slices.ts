/**
 * Works through a long sequence in bounded memory.
 *
 * @module
 */
import { Effect, Stream } from "effect"
import { rest } from "../../internal/time/rest.ts"

/** Only a slice of one item may be longer. */
const maxLength = 131_072

function* cut<A>(
  items: Iterable<A>,
  lengthOf: (item: A) => number,
  maxItems: () => number,
): Generator<ReadonlyArray<A>, undefined> {
  let [slice, length]: [Array<A>, number] = [[], 0]
  for (const item of items) {
    const own = lengthOf(item)
    if (slice.length >= maxItems() || (slice.length > 0 && length + own > maxLength)) {
      yield slice
      slice = []
      length = 0
    }
    slice.push(item)
    length += own
  }
  if (slice.length > 0) yield slice
}

/** The items in slices. It rests after each, so that sockets and signals are heard. */
export const slicesOf = <A, E>(
  items: Iterable<A>,
  lengthOf: (item: A) => number,
  onError: (error: unknown) => E,
  maxItems: () => number = () => 2000,
): Stream.Stream<ReadonlyArray<A>, E> =>
  Stream.unfold(
    cut(items, lengthOf, maxItems),
    (slices) =>
      Effect.try({ try: () => slices.next().value, catch: onError }).pipe(
        Effect.tap(rest),
        Effect.map((slice) => slice && [slice, slices] as const),
      ),
  )
