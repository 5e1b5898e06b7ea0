/**
 * Makes a value when it is first needed.
 *
 * @module
 */

/** A function that calls `make` the first time, and returns the same result from then on. */
export const once = <A extends object>(make: () => A): () => A => {
  let made: A | undefined
  return () => made ??= make()
}
