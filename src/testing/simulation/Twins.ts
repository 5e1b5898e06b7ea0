/**
 * The twins in a network, and who talks to which copy of a node ("Twins: BFT systems made robust", Bano and others, OPODIS
 * 2021). Both copies run the correct program under one name and one key. Together they contradict each other, and forget.
 *
 * @module
 */
import type { Address } from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { TraceEvent } from "../../model/Trace.ts"
import { twinOf } from "../../model/twin.ts"
import type { Fault } from "../faults/Fault.ts"

/** The fault that gives a node a twin. */
export type Twin = Extract<Fault, { readonly _tag: "Twin" }>

/** The same address on another node. */
export const at = (node: NodeId, address: Address): Address => address.node === node ? address : { ...address, node }

/** An event of a node as one of its twin. */
export const ofTwin = (node: NodeId, event: TraceEvent): TraceEvent => {
  const renamed = (address: Address) => address.node === node ? at(twinOf(node), address) : address
  if ("node" in event) return { ...event, node: twinOf(node) }
  if ("self" in event) return { ...event, self: renamed(event.self) }
  return "from" in event ? { ...event, from: renamed(event.from), to: renamed(event.to) } : event
}

/** A copy is a node or a twin. */
export class Twins {
  /** The node of each twin that has ever run. Its messages may still be in flight. */
  readonly #nodes = new Map<NodeId, NodeId>()
  #seenBy = new Map<NodeId, Twin["seenBy"]>()

  /** Sets the active faults. If a node has several, the latest one applies. */
  set(faults: ReadonlyArray<Twin>): void {
    this.#seenBy = new Map(faults.map(({ node, seenBy }) => [node, seenBy]))
    for (const { node } of faults) this.#nodes.set(twinOf(node), node)
  }

  /** The names of all twins that have ever run. */
  get all(): ReadonlyArray<NodeId> {
    return [...this.#nodes.keys()]
  }

  /** The node that a copy claims to be. */
  readonly nodeOf = (copy: NodeId): NodeId => this.#nodes.get(copy) ?? copy

  /** The copies of a node that get what this copy sends to it. */
  receivers(from: NodeId, node: NodeId): ReadonlyArray<NodeId> {
    const copies = this.#seenBy.has(node) ? [node, twinOf(node)] : [node]
    return copies.filter((to) => this.#isSeen(to, from) && this.#isSeen(from, to))
  }

  #isSeen(copy: NodeId, peer: NodeId): boolean {
    const node = this.nodeOf(copy)
    const seenBy = this.#seenBy.get(node)
    if (seenBy === undefined) return copy === node
    return seenBy === "all" || seenBy.includes(peer) === (copy !== node)
  }
}
