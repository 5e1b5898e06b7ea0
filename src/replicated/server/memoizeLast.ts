/**
 * Remembers the last result of a function.
 *
 * @module
 */

/** The same function, which does not run again for the text that it had last. */
export const memoizeLast = <A>(compute: (text: string) => A): (text: string) => A => {
  let last: { readonly text: string; readonly result: A } | undefined
  return (text) => {
    if (last?.text !== text) last = { text, result: compute(text) }
    return last.result
  }
}
