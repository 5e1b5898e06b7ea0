/**
 * Drops the parts that a failure does not need. This is delta debugging ("Simplifying and isolating failure-inducing
 * input", Zeller and Hildebrandt 2002).
 *
 * @module
 */

/**
 * Drops first all parts, then half of the rest, down to single ones, until every part left is needed. It yields
 * candidates, and expects whether each one fails.
 */
export function* drop<Part, Candidate>(
  all: ReadonlyArray<Part>,
  candidateOf: (parts: ReadonlyArray<Part>) => Candidate,
): Generator<Candidate, Candidate, boolean> {
  let parts = all
  let count = parts.length
  while (count > 0) {
    const before = parts.length
    for (let from = 0; from < parts.length;) {
      const fewer = parts.toSpliced(from, count)
      if (yield candidateOf(fewer)) parts = fewer
      else from += count
    }
    if (count > 1) count = Math.ceil(count / 2)
    else if (parts.length === before) break
  }
  return candidateOf(parts)
}
