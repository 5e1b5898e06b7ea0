/**
 * Counts the answers that nodes have signed for one bundle.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import { noResponses } from "../../wire/signed.ts"

/** The first answer of each node. */
export class Votes {
  private readonly texts = new Map<NodeId, string>()
  private readonly faulty: number

  constructor(faulty: number) {
    this.faulty = faulty
  }

  /** How many nodes have answered. */
  get size(): number {
    return this.texts.size
  }

  /** Notes an answer. Returns whether it can be believed now. */
  add(node: NodeId, text: string): boolean {
    if (this.texts.has(node)) return false
    this.texts.set(node, text)
    return [...this.texts.values()].filter((other) => other === text).length > this.faulty
  }

  /** The nodes that contradict this answer. A correct node that has none, because it is catching up, contradicts nothing. */
  against(text: string): ReadonlyArray<NodeId> {
    if (text === noResponses) return []
    return [...this.texts].flatMap(([node, other]) => other === text || other === noResponses ? [] : [node])
  }

  /** Whether there are more different answers than liars can account for. */
  get differ(): boolean {
    return new Set(this.texts.values().filter((text) => text !== noResponses)).size > this.faulty + 1
  }

  /** Why no answer can be believed. */
  get problem(): string {
    const nodes = [...this.texts.keys()].sort().join(", ")
    return this.differ
      ? `the answers of ${nodes} differ. Is the handler deterministic? It must not use Date.now, Math.random or other ` +
        "outside state, and all nodes must run the same code"
      : `too few nodes answer alike (${this.faulty + 1} must; ${nodes === "" ? "none" : `only ${nodes}`} answered). ` +
        "synod status shows whether nodes are down, or their clocks are apart"
  }
}
