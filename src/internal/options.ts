/**
 * Finds misspelled options. Node and Deno run TypeScript without a type check, so types alone do not catch them.
 *
 * @module
 */

/** The first option that is not among the known ones, as a problem with its cure; `undefined` if there is none. */
export const unknownOptionIn = (options: object, known: ReadonlyArray<string>): string | undefined => {
  const unknown = Object.keys(options).find((name) => !known.includes(name))
  return unknown === undefined ? undefined : `there is no option "${unknown}": use ${known.join(", ")}`
}
