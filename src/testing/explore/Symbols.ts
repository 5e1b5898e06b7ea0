/**
 * The keys of explored nodes. Signatures and digests are symbols, not numbers (Dolev and Yao, 1983): each stands for exactly
 * one term, such as "a signs this text". A role can make the signatures of its own node only.
 *
 * @module
 */
import { ofText } from "../../model/digest/hash.ts"
import type { Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { invariant } from "../../role/invariant.ts"

/** A short name for a term, the same in every search. A term may hold other terms, and would soon be very long. */
const nameOf = (term: string): string =>
  [ofText(term), ofText(term.split("").reverse().join(""))].map((part) => (part >>> 0).toString(36)).join("-")

/** The symbols of one search. */
export class Symbols {
  private readonly terms = new Map<string, string>()

  /** The keys of a node. */
  keysOf(node: NodeId): Keys {
    return {
      node,
      sign: (text) => this.symbol(`${node}:`, text),
      verify: (signer, text, signature) => signature === this.symbol(`${signer}:`, text),
      digest: (text) => this.symbol("#", text),
    }
  }

  private symbol(operator: string, text: string): string {
    const symbol = operator + nameOf(text)
    invariant((this.terms.get(symbol) ?? text) === text, `the explorer has given two terms the name ${symbol}`)
    this.terms.set(symbol, text)
    return symbol
  }
}
