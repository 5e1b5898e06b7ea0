/**
 * Commands, settings, routes and metrics are reported as facts, one per line.
 *
 * Most facts are offers, such as `synod export --format takes csv`, and must stay. A fact with `needs` or `may be` is a demand
 * on the user: it may go, but no new one may be added to a subject that exists.
 */
import type { Break } from "./differences.ts"

export const textOf = (facts: Iterable<string>): string =>
  [...new Set(facts)].toSorted().map((it) => `${it}\n`).join("")

const linesOf = (text: string): ReadonlySet<string> => new Set(text.match(/.+/g))

const demand = / (needs|may be) .*/

/** The facts that offer at least as much as this one. */
const asGoodAs = (fact: string): ReadonlyArray<string> => [
  fact,
  fact.replace(/ takes .*/, " takes any text"),
  fact.replace(/ takes .*/, " takes anything"),
  fact.replace(" has ", " always has "),
]

export function* breaksOfFacts(before: string, now: string): Generator<Break> {
  const [was, is] = [linesOf(before), linesOf(now)]
  for (const fact of was) {
    if (!demand.test(fact) && !asGoodAs(fact).some((other) => is.has(other))) yield [fact, "no longer holds"]
  }
  for (const fact of is.difference(was)) {
    const subject = fact.replace(demand, "")
    const exists = () => was.values().some((other) => other === subject || other.startsWith(`${subject} `))
    if (subject !== fact && exists()) yield [fact, "is a new demand"]
  }
}
