/**
 * Finds the rules for new batches while a cluster is upgraded node by node.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import * as Rules from "../machine/Rules.ts"

/** The latest rules that another replica knows. */
interface Known {
  readonly node: NodeId
  readonly rules: number
}

/**
 * The latest rules that all replicas know. A replica applies every batch by the rules that it knows, so a leader must not
 * propose by later ones. Replicas that have not reported theirs yet are taken for new ones.
 */
export class CommonRules {
  private readonly known = new Map<NodeId, number>()

  /** The rules for new batches. */
  get latest(): number {
    return Math.min(Rules.latest, ...this.known.values())
  }

  /** Notes which rules other replicas know. Those that do not answer keep their last ones, while they are listed. */
  hear(others: ReadonlyArray<Known>, isListed: (node: NodeId) => boolean): void {
    for (const { node, rules } of others) this.known.set(node, rules)
    for (const node of this.known.keys()) if (!isListed(node)) this.known.delete(node)
  }
}
