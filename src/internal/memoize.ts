/**
 * Functions that remember their result.
 *
 * @module
 */

/** A function that calls `make` the first time, and returns the same result from then on. */
export const once = <A extends object>(make: () => A): () => A => {
  let made: A | undefined
  return () => made ??= make()
}

/** Wraps a function so that it runs only once for each input. */
export const memoize = <A extends object | string, Input = number>(
  compute: (input: Input) => A,
): (input: Input) => A => {
  const known = new Map<Input, A>()
  return (input) => {
    let result = known.get(input)
    if (result === undefined) known.set(input, result = compute(input))
    return result
  }
}

/** Wraps a function so that it does not run again for the input that it had last. */
export const memoizeLast = <A, Input = string>(compute: (input: Input) => A): (input: Input) => A => {
  let last: { readonly input: Input; readonly result: A } | undefined
  return (input) => {
    if (last === undefined || last.input !== input) last = { input, result: compute(input) }
    return last.result
  }
}
