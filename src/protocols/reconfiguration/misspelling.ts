/**
 * Finds the node or the protocol that an operator probably meant by an unknown name.
 *
 * @module
 */
import type { Contact } from "../../model/View.ts"

/** Shorter names differ by one character without any mistake, like `a` and `b`. */
const leastLength = 3

/** Whether one character was added, dropped or changed, or two neighbours were swapped. */
export const isOneTypoApart = (one: string, other: string): boolean => {
  const at = Array.from({ length: one.length + 1 }).findIndex((_, index) => one[index] !== other[index])
  const [rest, otherRest] = [one.slice(at), other.slice(at)]
  const swapped = rest.slice(1, 2) + rest.slice(0, 1) + rest.slice(2)
  return [rest.slice(1), swapped].includes(otherRest) || [rest, rest.slice(1)].includes(otherRest.slice(1))
}

/** The nodes that have this name in another case, or as their host. If there are none, those that are one typo away. */
export const meantBy = (name: string, nodes: ReadonlyArray<Contact>): ReadonlyArray<Contact> => {
  const typed = name.toLowerCase()
  const same = nodes.filter(({ address, node }) => node.toLowerCase() === typed || address.startsWith(`${name}:`))
  return same.length > 0
    ? same
    : nodes.filter(({ node }) =>
      Math.max(node.length, name.length) >= leastLength && isOneTypoApart(node.toLowerCase(), typed)
    )
}
